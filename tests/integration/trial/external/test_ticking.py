"""Programs that behave like Raft libraries: they count ticks, and retry until they are answered."""

from pathlib import Path
from unittest.mock import patch

import pytest

from bench.api import read
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.run_trial import Simulate
from bench.trial.external.process import Process
from bench.verify.explorer.search import explore
from bench.verify.options import VerifyOptions, make_system
from bench.verify.replay_walk_shrink import find_by_random_walks
from bench.verify.timeline_step import LONG_SEARCH, TimelineStep
from tests.helpers.commands import bench
from tests.helpers.external_programs import make_program
from tests.helpers.nightly import parametrize
from tests.helpers.process_trials import scene, trial


def test_a_program_declares_its_shortest_timeout(tmp_path: Path) -> None:
    scenario = scene(make_program(tmp_path, "ticking"), "none", delta=0.002)
    assert scenario.shortest_timeout == pytest.approx(0.02)


# With the delay, which is longer than two periods, a retry is always in flight
@parametrize("fault", ["leader-crash+delay:35ms"], nightly=["leader-crash"])
@parametrize("engine", ["simulate"], nightly=["processes"])
def test_retries_to_a_crashed_node_do_not_keep_an_election_going(engine: str, fault: str, tmp_path: Path) -> None:
    scenario = scene(make_program(tmp_path, "ticking-slow-retries"), fault, n=3, delta=0.005)
    if engine == "simulate":
        row = trial(Simulate(), scenario)
    else:
        with LauncherClient((scenario.algorithm,)) as processes:
            row = trial(processes, scenario)
    assert (row.verdict, row.stop) == ("elected", "settled")
    assert row.announcements > 2


def test_messages_after_the_agreement_do_not_raise_the_availability(tmp_path: Path) -> None:
    plain, chatty = (
        trial(Simulate(), scene(make_program(tmp_path, name), "leader-crash", delta=0.001))
        for name in ("ticking-slow", "ticking-slow-chatty")
    )
    assert chatty.announcements > plain.announcements
    assert chatty.failover_s is not None
    assert chatty.observed_s is not None
    # The crash comes within one period, and the announcement takes one hop
    assert chatty.observed_s - chatty.failover_s <= 0.003 + 0.001


def test_a_search_of_a_program_that_counts_ticks_ends_inconclusive(tmp_path: Path) -> None:
    path = make_program(tmp_path, "ticking")
    done = bench("verify", "-a", path, "--recoveries", "1", "--timelines", "0", cwd=tmp_path, code=3)
    assert "the program keeps its own state" in done.stdout.splitlines()[-1]
    assert "put `state` in its answers" in " ".join(done.stdout.split())


@pytest.mark.nightly
def test_a_random_walk_asks_a_program_about_once_for_each_step(tmp_path: Path) -> None:
    path = make_program(tmp_path, "ticking")
    system = make_system(VerifyOptions(algorithms=(path,), nodes=(3,)), path, (1, 2, 3))
    with patch.object(Process, "ask", autospec=True, side_effect=Process.ask) as ask:
        find_by_random_walks(system, 1, seed=1)
    longest = max(map(len, system.node_class.program.histories.values()))
    assert longest > 100
    assert ask.call_count < 2 * system.n * longest


@pytest.mark.nightly
def test_a_search_goes_on_as_before_after_its_timelines(tmp_path: Path) -> None:
    path = make_program(tmp_path, "ticking")
    options = VerifyOptions(algorithms=(path,), nodes=(3,), timelines=3)
    step = TimelineStep(options, path, (1, 2, 3))
    plain = explore(make_system(options, path, step.ids), 100)
    system = make_system(options, path, step.ids)
    explore(system, 30)
    step.count_states(LONG_SEARCH)
    assert "no violation in 3 random timelines" in " ".join(step.lines[0].split())
    assert system.node_class.program.recalls
    resumed = explore(system, 100)
    assert (resumed.states, resumed.steps) == (plain.states, plain.steps)


def test_a_trace_shows_only_the_ticks_that_start_an_election(tmp_path: Path) -> None:
    path = make_program(tmp_path, "ticking")
    done = bench(
        "trace", "--profile", "pipes", "-a", path, "-n", "3", "-e", "simulate", "-f", "leader-crash", cwd=tmp_path
    )
    assert 2 * done.stdout.count("its tick timer") == done.stdout.count("sends Ask") > 0
    (wait,) = (line for line in done.stdout.partition("Critical path")[2].splitlines() if "tick timer" in line)
    assert "detection" in wait


def test_the_ticks_of_a_program_drift(tmp_path: Path) -> None:
    path = make_program(tmp_path, "ticking")
    exact, drifting = (trial(Simulate(), scene(path, fault, latency="1ms")) for fault in ("none", "drift:0.25"))
    assert drifting.detect_s == pytest.approx(exact.detect_s / 1.25)


@parametrize(
    ("name", "drift", "code", "outcome"),
    [("ticking-lease", 0, 1, "split brain")],
    nightly=[("ticking", 0, 0, "stale leader"), ("ticking-lease", 0.1, 0, "split brain")],
)
def test_two_leaders_of_different_terms_violate_only_a_lease(name, drift, code, outcome, tmp_path: Path) -> None:
    options = f"-e simulate -n 3 -t 1 --delta 10ms -f partition:leader-alone,for=600ms+drift:{drift} --no-report -o out"
    done = bench(
        "run", "--profile", "pipes", "-a", make_program(tmp_path, name), *options.split(), cwd=tmp_path, code=code
    )
    assert list(read(tmp_path / "out").trials["outcome"]) == [outcome]
    assert ("two leaders at the same time" in done.stderr) == bool(code)
