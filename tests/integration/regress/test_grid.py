"""The gate repeats only trials that vary, and a run gives an algorithm the graph that its model declares."""

from election_bench import run

from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.mean_comparison import INITIAL_TRIALS
from bench.regress.sampled.new_samples import sample_new_case
from tests.core.regress.test_grid import runs_stay_out_of_the_project as runs_stay_out_of_the_project
from tests.helpers.literature import write_edited


def test_identical_trials_are_not_repeated_and_varying_ones_are():
    assert sample_new_case(SampledCase("lelann", 5, "leader-crash")).trials == INITIAL_TRIALS
    assert sample_new_case(SampledCase("chang_roberts", 5, "leader-crash")).trials > INITIAL_TRIALS


def test_a_run_gives_a_tree_its_own_graph(tmp_path):
    name = write_edited(tmp_path, "saturation")
    trials = run(algorithms=name, nodes=9, engine="simulate", faults="none", trials=1).trials
    assert (trials["topology"].item(), trials["messages"].item()) == ("tree", 4 * 9 - 4)
    trials = run(algorithms=name, nodes=9, engine="simulate", faults="none", trials=1, topology="torus").trials
    assert (trials["overlay"].item(), trials["messages"].item()) == ("tree", 4 * 9 - 4)
