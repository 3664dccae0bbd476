"""The gate's cases follow from the model, and see what only a failover or a heartbeat shows."""

import pytest
from election_bench import run
from msgspec.structs import replace

from algorithms.model import Model
from bench.errors import BadInputError
from bench.regress import sampled_gate
from bench.regress.exact_cases import make_cases
from bench.regress.sampled.cases import SampledCase, parse_case_name
from bench.regress.sampled.grid import add_window, list_cases
from bench.regress.sampled.new_samples import LeftOut, sample_new_case
from bench.regress.sampled.samples import MIN_TRIALS, count_messages, make_sample, make_simulation, simulate_trials
from bench.regress.sampled_gate import is_redundant
from tests import ROOT
from tests.helpers.gate import SmallGate
from tests.helpers.gate_results import compare_sampled_case
from tests.helpers.literature import write_edited


@pytest.fixture(autouse=True)
def runs_stay_out_of_the_project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def sample(case):
    return make_sample(simulate_trials((case, range(MIN_TRIALS))))


def test_algorithms_with_the_same_model_get_the_same_cases():
    names = [
        {case.name for case in list_cases(name) if "crash-at" not in case.fault} for name in ("peterson", "lelann")
    ]
    assert names[0] == names[1]
    assert {" under leader-crash n=32", " under none n=257", " under cascade:5 n=7"} <= names[0]
    assert " under cascade:3 n=7" in {case.name for case in list_cases("paxos")}, "a majority must be left"


def test_a_follower_crashes_too():
    names = {case.name for case in list_cases("bully")}
    assert " under leader-crash with dead=second-highest n=7" in names
    assert " under crash-at:Ok,nth=1,node=3 with ids=ascending n=7" in names


@pytest.mark.parametrize("fault", ["crash-at:Coordinator,nth=2", "none"])
def test_the_order_of_sends_changes_no_trial(fault):
    case = SampledCase("bully", 7, fault, variation="latency=equal")
    assert sample(case) == sample(replace(case, algorithm="tests.tools.mutants.orders:Reversed_bully"))


def test_a_case_without_a_leader_is_left_out_with_its_reason(tmp_path):
    name = write_edited(tmp_path, "time_slice", ', max_id="n"', "")
    assert "declare max_id" in sample_new_case(SampledCase(name, 7, "none", variation="ids=large")).reason
    assert sample_new_case(SampledCase("lelann", 6, "loss:0.3")) == LeftOut(
        "its model excludes such faults, and it does not survive them"
    )


def test_heartbeats_count_for_a_fixed_time_whatever_the_timeout(tmp_path):
    case = add_window(SampledCase(write_edited(tmp_path, "vrrp"), 2, "leader-crash"))
    assert count_messages(sample(case)) == 9  # one Advert at once, and one after each period of two timeouts
    patient = write_edited(tmp_path / "patient", "vrrp", "(3 + skew)", "(9 + skew)", "4 * INTERVAL", "10 * INTERVAL")
    assert sample(replace(case, algorithm=patient)).counts == sample(case).counts
    hasty = write_edited(tmp_path / "hasty", "vrrp", "INTERVAL = 2", "INTERVAL = 1")
    assert count_messages(sample(replace(case, algorithm=hasty))) == 17


def test_jitter_in_the_period_moves_no_heartbeat_across_the_end_of_the_window(tmp_path):
    case = add_window(SampledCase(write_edited(tmp_path, "vrrp"), 2, "leader-crash"))
    jitter = '"advert", INTERVAL)', '"advert", INTERVAL * self.rng.uniform(0.98, 1.02))'
    edited = replace(case, algorithm=write_edited(tmp_path / "jitter", "vrrp", *jitter))
    assert sample(edited).counts["Advert"] == sample(case).counts["Advert"]


def test_fewer_messages_are_not_better_without_a_leader():
    before = make_sample([{"Ask": 100, "failed": 0}] * 100)
    now = make_sample([{"Ask": 50, "failed": 0}] * 99, [{"Ask": 50, "failed": 1}])
    assert compare_sampled_case("ring", SampledCase("ring", 6, "leader-crash"), before, now, 5).status == "unchanged"


def test_a_failover_follows_another_fault_too():
    names = {case.name for case in list_cases("bully")}
    assert " under crash:f1+crash:leader,at=20ms n=7" in names
    assert " under partition:leader-alone,for=40ms+crash:leader,at=60ms heartbeats n=7" in names
    for case in list_cases("raft"):
        if "+" in case.fault:
            # A drawn victim is sometimes the leader, which cannot crash twice
            fired = [{it.name for it in make_simulation(case, rep).run().fired} for rep in range(10)]
            assert fired.count(set(case.fault.split("+"))) >= (7 if "crash:leader+" in case.fault else 10)


def test_each_case_has_seeds_of_its_own():
    seeds = [case.seed_of(rep) for case in list_cases("raft") for rep in range(MIN_TRIALS)]
    assert len(set(seeds)) > 0.9 * len(seeds)


def test_a_tree_gets_only_trees_and_keeps_connected(tmp_path):
    cases = list_cases(write_edited(tmp_path, "saturation"))
    assert {case.scenario(0).graph_without(()).edges - case.n for case in cases} == {-1}
    (crash,) = (case for case in cases if case.name == " under leader-crash n=8")
    assert count_messages(sample_new_case(crash)) == 4 * 7 - 4


def test_every_case_keeps_to_the_range_of_ids(tmp_path):
    cases = list_cases(write_edited(tmp_path, "time_slice", 'max_id="n"', "max_id=12"))
    assert max(max(case.scenario(0).ids) for case in cases) == 12
    assert max(case.n for case in cases) == 11


@pytest.mark.parametrize(
    ("options", "says"),
    [
        ({"nodes": 13}, "--nodes: nodes cannot be 13: .* declares max_id=12; use at most 12"),
        ({"nodes": 2, "ids": "1,13"}, "--ids: ids cannot include 13"),
    ],
)
def test_a_run_keeps_to_the_range_of_ids(tmp_path, options, says):
    name = write_edited(tmp_path, "time_slice", 'max_id="n"', "max_id=12")
    with pytest.raises(BadInputError, match=says):
        run(algorithms=name, engine="simulate", **options)


@pytest.mark.parametrize("max_id", [3, "m", 9.5, True])
def test_a_range_of_ids_is_a_number_or_n(max_id):
    with pytest.raises(ValueError, match="max_id cannot be"):
        Model("complete", "synchronous", "reliable", "none", max_id=max_id)


def test_identical_trials_are_not_repeated_and_varying_ones_are():
    assert sample_new_case(SampledCase("lelann", 5, "leader-crash")).trials == MIN_TRIALS
    assert sample_new_case(SampledCase("chang_roberts", 5, "leader-crash")).trials > MIN_TRIALS


def test_a_run_gives_a_tree_its_own_graph(tmp_path):
    name = write_edited(tmp_path, "saturation")
    options = {"profile": "pipes", "algorithms": name, "nodes": 9, "engine": "simulate", "faults": "none", "trials": 1}
    trials = run(**options).trials
    assert (trials["topology"].item(), trials["messages"].item()) == ("tree", 4 * 9 - 4)
    trials = run(**options, topology="torus").trials
    assert (trials["overlay"].item(), trials["messages"].item()) == ("tree", 4 * 9 - 4)


# -- defects that only one kind of case shows -----------------------------------------------------

POLLING = (ROOT / "tests/user_algorithms/polling.py").read_text()
STOLLER = (ROOT / "tests/literature/stoller.py").read_text()
SKIPS_FOLLOWER = "self.halt_after(port)\n        else"


@pytest.mark.parametrize(
    ("source", "fault", "edit", "says"),
    [
        (POLLING, "cut:", ("self.opinions = {}  # until the next timeout", "self.poll()"), "WORSE"),
        (POLLING, "duplicate:", (" or port in self.votes", ""), "safety violation"),
        (STOLLER, "crash:leader+", (SKIPS_FOLLOWER, SKIPS_FOLLOWER.replace("port", "self.id")), "WORSE"),
    ],
    ids=["a refused poll is repeated at once", "votes are counted, and not voters", "a failover starts again"],
)
def test_a_defect_that_needs_a_certain_fault_fails_the_gate(source, fault, edit, says, tmp_path, monkeypatch, capsys):
    regress = SmallGate(tmp_path, monkeypatch, capsys, [])
    monkeypatch.setattr(
        sampled_gate, "list_cases", lambda name, _: [it for it in list_cases(name) if it.fault.startswith(fault)]
    )
    assert regress(source=source, update=True)[0] == 0
    code, said = regress(*edit, source=source)
    assert (code, says in said) == (1, True)


@pytest.mark.parametrize("algorithm", ["bully", "chang_roberts", "raft"])
def test_a_follower_crashes_at_another_point_of_each_failover(algorithm):
    (case,) = (it for it in list_cases(algorithm) if it.fault.startswith("crash:leader+crash:"))
    delays = set()
    for rep in range(MIN_TRIALS):
        times = [fault.time for fault in make_simulation(case, rep).run().fired]
        delays.add(times[-1] - times[0])
    assert len(delays) > MIN_TRIALS * 3 / 4


# -- cases that are dropped or replaced -----------------------------------------------------------


@pytest.mark.parametrize(("algorithm", "sizes"), [("bully", [32]), ("flood_max", [32]), ("paxos", [])])
def test_a_large_failover_is_not_sampled_if_an_exact_case_has_it(algorithm, sizes):
    dropped = [it for it in list_cases(algorithm) if it.fault != "none" and is_redundant(algorithm, it)]
    assert [it.name for it in dropped] == [f" under leader-crash n={n}" for n in sizes]
    exact = {(scenario.fault, scenario.n) for _, scenario in make_cases(algorithm)}
    assert all((it.fault, it.n) in exact for it in dropped)
    assert not any(is_redundant("mine.py:Mine", it) for it in dropped), "a user's claims may change"


def test_a_replaced_case_is_compared_until_the_next_update(tmp_path, monkeypatch, capsys):
    former = "under crash:leader+crash:f1,at=500us n=7"
    SmallGate(tmp_path, monkeypatch, capsys, ["under none n=4", former])(update=True)
    regress = SmallGate(tmp_path, monkeypatch, capsys, ["under none n=4"])
    code, said = regress()
    assert (code, said.splitlines()[-1], "out of date" in said) == (0, "PASS: 2 cases: 2 unchanged", False)
    assert str(parse_case_name("ring", f" {former}")).endswith("and a follower just after it")
    assert "1 dropped" in regress(update=True)[1]
