"""An algorithm with a wait that the virtual clock cannot attribute gets the wall clock, or a warning."""

import pytest

from bench import api
from bench._support.host.platforms import IS_LINUX
from bench.commands.pytest_benchmark_helper import run_cell
from bench.errors import ElectionBenchWarning
from bench.report.table.warnings import list_warnings
from bench.runs.options.settings import choose_settings
from bench.runs.options.stored_settings import check_resumed
from bench.runs.single_trial import rerun_trial, run_one
from bench.runs.unattributed_waits import settle_clocks
from tests.helpers.in_process import succeed
from tests.helpers.virtual_trials import crowded_core
from tests.user_algorithms.waiting import WAIT_S

pytestmark = [
    pytest.mark.skipif(not IS_LINUX, reason="only there does the virtual clock count a wait"),
    pytest.mark.filterwarnings("ignore::bench.errors.UnrepeatableWarning"),
]

WAITING = "tests.user_algorithms.waiting"
AMONG_FOUR = f"{WAITING}:WaitingAmongFour"
OPTIONS = {"algorithms": f"bully,{AMONG_FOUR},ring", "nodes": "3,4", "faults": "none", "trials": "1"}
ONE_TRIAL = OPTIONS | {"algorithms": AMONG_FOUR, "nodes": "4"}


def list_moved(**options):
    options = OPTIONS | options
    return settle_clocks(choose_settings(options, "default"), options).waiting


@pytest.fixture(scope="module")
def moved(tmp_path_factory):
    """Return a run in which an algorithm waits on one node at one size, and what it printed."""
    folder = tmp_path_factory.mktemp("runs") / "moved"
    flags = [f"--{name}={value}" for name, value in OPTIONS.items()]
    output = succeed("run", *flags, "--no-report", "-o", str(folder)).output
    return api.read(folder), output


def test_all_trials_of_that_algorithm_get_the_wall_clock_and_stand_beside_the_others(moved):
    run, _ = moved
    clocks = run.trials.groupby("algorithm")["option_clock"].agg(list).to_dict()
    assert clocks == {"bully": ["virtual"] * 2, AMONG_FOUR: ["wall"] * 2, "ring": ["virtual"] * 2}
    assert set(run.trials["fault"]) == {"none"}
    assert run.trials.set_index(["algorithm", "n"])["latency_s"][AMONG_FOUR, 4] > WAIT_S


def test_the_terminal_and_the_report_say_why(moved):
    run, output = moved
    assert f"{AMONG_FOUR} runs on the wall clock" in output
    assert any(it.text.startswith("WaitingAmongFour ran on the wall clock") for it in list_warnings(run))


def test_resume_and_replay_keep_the_clock(moved):
    run, _ = moved
    check_resumed(run.metadata.settings, OPTIONS, "default")
    trial = run.trials.set_index(["algorithm", "n"])["trial"][AMONG_FOUR, 3]
    row, scenario = rerun_trial(run.folder, trial, AMONG_FOUR)
    assert row.option_clock == "wall"
    assert not scenario.virtual_clock


@pytest.mark.nightly
def test_a_single_trial_and_a_benchmark_get_the_wall_clock_too():
    assert not run_one(ONE_TRIAL)[0].scenario.virtual_clock
    assert not run_cell(ONE_TRIAL)[1].virtual_clock


@pytest.mark.nightly
def test_a_wait_after_a_crash_is_found():
    own = f"{WAITING}:WaitingAfterCrash"
    assert list_moved(algorithms=own, nodes="3", faults="none,leader-crash") == (own,)


def test_a_wait_that_no_recorded_trial_has_moves_nothing():
    assert not list_moved(algorithms=f"{WAITING}:WaitingAtFirst", nodes="3")


@pytest.mark.nightly
def test_a_busy_machine_moves_no_algorithm_that_only_works():
    with crowded_core(busy_programs=2):
        assert not list_moved(algorithms=f"tests.user_algorithms.costly:Working,{WAITING}:WorkingInCommand", nodes="3")


def test_a_typed_clock_stays_and_warns(tmp_path):
    with pytest.warns(ElectionBenchWarning, match="may be too short"):
        run = api.run(**ONE_TRIAL, clock="virtual", out=tmp_path / "run")
    assert run.trials["option_clock"].tolist() == ["virtual"]
    assert any("In 1 trial, the times of WaitingAmongFour" in it.text for it in list_warnings(run))
