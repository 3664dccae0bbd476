"""The view of a live trial says what its row says. The events come from simulated trials."""

import random
import re
from collections import Counter
from collections.abc import Iterable
from itertools import groupby, pairwise
from operator import attrgetter
from pathlib import Path
from typing import NamedTuple

import pytest
from msgspec.structs import replace

from algorithms import ALGORITHMS
from bench.engines.base.validate_grid import needs_perfect_detector
from bench.engines.simulate.recording import record
from bench.live.leadership import LEADERLESS, NO_QUORUM, Headline
from bench.live.view_model import LiveView, LiveViewModel
from bench.report.data.classification import Outcome
from bench.report.data.load import load_results
from bench.trial.availability import elects_by_majority
from bench.trial.events import Event
from bench.trial.execution_record import EventKind, Execution, classify, name_kinds
from bench.trial.faults.catalogue import INTERACTIVE_FAULTS
from bench.trial.labels import declared_needs
from bench.trial.leader_periods import LeaderHistory
from bench.trial.measure_row import make_row
from bench.trial.row import Trial
from bench.trial.scenario import Scenario, find_algorithm
from bench.trial.two_leaders import TwoLeaders
from tests.helpers.fake_runs import write_run
from tests.helpers.nightly import parametrize
from tests.helpers.process_trials import LEASE
from tests.helpers.timelines import plan_timeline

# Each of these can violate safety although it has a quorum
FAULTY = (
    "tests.faulty_algorithms.quorum_bugs:CountsAnswers",
    "tests.faulty_algorithms.quorum_bugs:VotesTwice",
    "tests.faulty_algorithms.restart_bugs:GrantsAfterRestart",
)
WITH_HEARTBEATS = [name for name, it in ALGORITHMS.items() if not needs_perfect_detector(it.model)]
WITH_QUORUM = [name for name, it in ALGORITHMS.items() if it.model.failures == "minority"]
ROUNDING_MS = 0.01  # of each time in a view


class Watched(NamedTuple):
    row: Trial
    execution: Execution
    views: list[LiveView]  # the last one is from after the trial


def draw_scenario(seed: int) -> Scenario:
    """Draw an algorithm, and a few clicks."""
    rng = random.Random(seed)
    algorithm = rng.choice(rng.choice([WITH_HEARTBEATS, WITH_QUORUM, FAULTY]))
    n = rng.randint(3, 6)
    clicks = []
    for at in sorted(rng.sample(range(1, 900), rng.randint(1, 4))):
        node = rng.choice(["", f",node={rng.randrange(n)}"])
        end = rng.choice(["", f",for={rng.randint(1, 60)}ms", f",for={rng.randint(60, 600)}ms"])
        clicks.append(f"strike:{rng.choice(INTERACTIVE_FAULTS)},at={at}ms{node}{end}")
    detector = {} if find_algorithm(algorithm).model.pulse else {"detector": "heartbeat"}
    return plan_timeline("+".join(clicks), algorithm, n, seed, horizon="2s", **detector)


def make_view_model(scenario: Scenario, **more: bool) -> LiveViewModel:
    node_class = scenario.node_class
    history = LeaderHistory(scenario, node_class.model, elects_by_majority(scenario), **more)
    classes = {name: classify(kind) for kind, name in name_kinds(node_class).items()}
    return LiveViewModel(history, classes, beats=False, began=0)


def as_clicked(event: Event) -> Event:
    """Remove its end from the text of a fault, since nobody knows it at the click."""
    return replace(event, text=re.sub(r",for=[\w.]+", "", event.text))


def watch(scenario: Scenario) -> Watched:
    """Simulate a trial, and take a view whenever an instant has changed it."""
    execution, events = record(scenario)
    row, _ = make_row(execution, scenario, "run", 0, 0, "simulate")
    view_model = make_view_model(scenario)
    views = []
    for now, together in groupby(events, key=attrgetter("time")):
        if view_model.follow(map(as_clicked, together)):
            views.append(view_model.show(now))
    view_model.ended = max(execution.end, events[-1].time)
    return Watched(row, execution, [*views, view_model.show(view_model.ended)])


def measure_strip(view: LiveView, begin_ns: int, end_ns: int) -> Counter[str]:
    """Return for how many ms of an interval the strip has each name."""
    lengths = Counter[str]()
    for (left, name), (right, _) in pairwise([*view.strip, (view.now, "")]):
        lengths[name] += max(0, min(right, end_ns / 1e6) - max(left, begin_ns / 1e6))
    return lengths


def measure_headlines(views: list[LiveView], begin_ns: int, end_ns: int) -> Counter[str]:
    """Return for how many ms of an interval a viewer has seen each state."""
    seen = [(view.now, view.headline.state) for view in views]
    return measure_strip(replace(views[-1], strip=[(0, LEADERLESS), *seen]), begin_ns, end_ns)


def name_outcome(watched: Watched) -> str | None:
    """Return what the page calls two leaders since the first fault, from which the row counts."""
    last = watched.views[-1]
    names = {name for name, ms in measure_strip(last, watched.execution.began, watched.execution.end).items() if ms}
    seen = measure_headlines(watched.views, watched.execution.began, watched.execution.end)
    names |= {name for name, ms in seen.items() if ms}  # the strip has `no quorum` for two stale leaders
    names.add(last.headline.state)  # the last event may have brought the second leader
    # A row counts violations even before the first fault
    words = "Split brain" if watched.row.violations else "have both won"
    if any(words in entry.then for entry in last.fault_log):
        names.add(TwoLeaders.SPLIT_BRAIN)
    return next((name for name in TwoLeaders if name in names), None)


@parametrize("seeds", [range(50)], nightly=[range(50, 3000)], ids=str)
def test_the_view_agrees_with_the_row(seeds: range, tmp_path: Path) -> None:
    rows = []
    names = []
    for seed in seeds:
        watched = watch(draw_scenario(seed))
        row, execution, views = watched
        where = f"seed {seed}: {row.algorithm} under {row.fault}"
        tolerance = ROUNDING_MS * len(views[-1].strip)
        interval = execution.began, execution.end
        strip, headlines = measure_strip(views[-1], *interval), measure_headlines(views, *interval)
        with_two = sum(headlines[name] for name in TwoLeaders)
        assert with_two == pytest.approx(1000 * row.overlap_s, abs=tolerance), where
        assert headlines[LEADERLESS] == pytest.approx(1000 * row.leaderless_s, abs=tolerance), where
        for names_alike in ([LEADERLESS], [TwoLeaders.SPLIT_BRAIN], [TwoLeaders.STALE_LEADER, NO_QUORUM]):
            painted, said = (sum(ms[name] for name in names_alike) for ms in (strip, headlines))
            assert painted == pytest.approx(said, abs=tolerance), where
        assert not (row.violations and TwoLeaders.STALE_LEADER in dict(views[-1].strip).values()), where
        rows.append(replace(row, trial=len(rows)))
        names.append((name_outcome(watched), where))

    trials = load_results(write_run(tmp_path / "run", rows, needs=declared_needs(FAULTY))).trials
    compared = set()
    for trial, (name, where) in zip(trials.itertuples(), names, strict=True):
        if trial.invalid:  # a fault found no target
            continue
        match Outcome(trial.outcome):
            case Outcome.SPLIT_BRAIN | Outcome.STALE_LEADER:
                assert name == trial.outcome, where
                compared.add((trial.has_quorum, name))
            case Outcome.ONE_LEADER | Outcome.NOT_TESTED:
                assert name is None, where
            case _:  # the row has only its worst outcome, which may hide a stale leader
                assert name != TwoLeaders.SPLIT_BRAIN, where
    assert compared == {(False, "split brain"), (True, "split brain"), (True, "stale leader")}


def elect(scenario: Scenario, seconds: float, winner: int, term: int, voters: Iterable[int]) -> list[Event]:
    """Return the events in which some nodes elect the one at a position."""
    leader = scenario.ids[winner]
    return [Event(round(seconds * 1e9), it, EventKind.ELECT, leader=leader, term=term) for it in voters]


def test_a_long_trial_keeps_its_sums_and_forgets_its_followers() -> None:
    scenario = plan_timeline("none", ids="ascending")
    view_model = make_view_model(scenario)
    view_model.follow(elect(scenario, 2, 0, 1, range(5)))
    for term in range(2, 301):  # 1 hears of none of them
        view_model.follow(elect(scenario, 1 + term, 1 + term % 4, term, range(1, 5)))
        view = view_model.show((1 + term) * 10**9)
    assert view.headline.text == "leaderless. Now 2 leads. 1 is a stale leader of term 1."
    assert (view.headline.clock, view.strip[0]) == ("2.00 s", (241_000, "stale leader"))
    assert len(view_model.history.monitor.past_views) == 4 * 62

    view_model.ended = 303 * 10**9
    assert view_model.show(400 * 10**9).fault_log[0].then.startswith("Stale leader for 300 s. Leaderless for 2.00 s.")


def test_a_term_with_two_winners_is_split_brain_without_an_overlap() -> None:
    scenario = plan_timeline("none", ids="ascending")
    view_model = make_view_model(scenario)
    view_model.follow(elect(scenario, 0, 0, 1, range(5)) + elect(scenario, 100, 1, 1, range(5)))
    assert view_model.show(101 * 10**9).fault_log[0].then == "Split brain: 1 and 2 have both won term 1. 2 leads."


def test_a_leader_that_was_paused_can_serve_again() -> None:
    scenario = plan_timeline("none", ids="ascending")
    view_model = make_view_model(scenario)
    pause = [
        Event(at, 0, what, text="strike:pause,at=0s") for at, what in enumerate([EventKind.PAUSE, EventKind.RESUME])
    ]
    # 5 claims a later term, but the quorum stays with 1
    view_model.follow(pause + elect(scenario, 1, 0, 1, range(5)) + elect(scenario, 2, 4, 2, [4]))
    assert view_model.show(3 * 10**9).headline.text == "leaderless. Now 1 leads. 5 is a stale leader of term 2."


def test_a_crash_ends_a_pause() -> None:
    view_model = make_view_model(plan_timeline("none"))
    pause, crash = "strike:pause,at=1s", "strike:crash,at=2s"
    view_model.follow([Event(1, 0, EventKind.PAUSE, text=pause), Event(2, 0, EventKind.CRASH, text=crash)])
    assert [it.fault for it in view_model.restoring_injections()] == [crash]
    view_model.follow([Event(3, 0, EventKind.RECOVER, text=crash)])
    assert view_model.show(4).nodes[0].state == ""


def click(seconds: float, node: int, what: EventKind) -> list[Event]:
    return [Event(round(seconds * 1e9), node, what, text=f"strike:crash,at=0s,node={node}")]


@pytest.mark.parametrize(
    ("leaders", "state", "stale"),
    [
        (2, "no quorum", "1 is a stale leader of term 1."),
        (3, "stale leader", "1 is a stale leader of term 1. 2 is a stale leader of term 2."),
    ],
)
def test_leaders_stay_stale_when_the_last_successor_crashes(leaders: int, state: str, stale: str) -> None:
    scenario = plan_timeline("none", ids="ascending")
    view_model = make_view_model(scenario)
    for winner in range(leaders):
        view_model.follow(elect(scenario, winner, winner, 1 + winner, range(winner, 5)))
    view_model.follow(click(5, leaders - 1, EventKind.CRASH))
    view = view_model.show(7 * 10**9)
    assert view.headline == Headline(state, pytest.approx(2000), f"No leader has a quorum. {stale}")
    assert (view.leaders, view.strip[-1][1], view.nodes[0].stale) == ([], NO_QUORUM, True)

    # The outage goes on while they step down, and only that part is leaderless
    view_model.follow(Event(8 * 10**9, it, EventKind.EPOCH, term=9) for it in range(leaders - 1))
    view_model.follow(elect(scenario, 9, 4, 9, {*range(5)} - {leaders - 1}))
    view = view_model.show(10 * 10**9)
    assert view.headline == Headline("one leader", "4.00 s", "without a quorum. Now 5 leads.")
    assert "No quorum for 3.00 s. Leaderless for 1.00 s." in view.fault_log[-1].then


def test_a_leader_whose_followers_are_down_has_no_quorum() -> None:
    scenario = plan_timeline("none", ids="ascending")
    view_model = make_view_model(scenario)
    view_model.follow(elect(scenario, 1, 0, 1, range(5)))
    view_model.follow(event for node in (1, 2) for event in click(2 + node, node, EventKind.CRASH))
    assert view_model.show(4 * 10**9).headline.state == "one leader"
    view_model.follow(click(5, 3, EventKind.CRASH))
    text = "No leader has a quorum. 1 still acts as leader."
    assert view_model.show(7 * 10**9).headline == Headline("no quorum", pytest.approx(2000), text)


def test_the_clock_has_a_whole_outage_across_clicks_and_beyond_the_strip() -> None:
    scenario = plan_timeline("none", ids="ascending")
    view_model = make_view_model(scenario)
    view_model.follow(elect(scenario, 1, 0, 1, range(5)) + click(10, 0, EventKind.CRASH))
    view_model.follow(click(20, 1, EventKind.CRASH) + click(110, 1, EventKind.RECOVER))
    assert view_model.show(111 * 10**9).headline.clock == pytest.approx(101_000)
    view_model.follow(elect(scenario, 112, 2, 2, range(1, 5)))
    assert view_model.show(300 * 10**9).headline == Headline("one leader", "102 s", "leaderless. Now 3 leads.")
    view_model.follow(click(301, 0, EventKind.RECOVER))
    assert view_model.show(302 * 10**9).headline.clock == "Node 3"


def test_the_clock_has_a_whole_split_brain_across_clicks() -> None:
    scenario = plan_timeline("none", "bully", ids="ascending")
    view_model = make_view_model(scenario)
    view_model.follow(elect(scenario, 1, 4, 1, range(5)) + elect(scenario, 2, 1, 2, range(2)))
    view_model.follow(click(5, 2, EventKind.CRASH))
    assert view_model.show(6 * 10**9).headline.clock == pytest.approx(4000)


@pytest.mark.parametrize(("late_s", "is_split"), [(2, False), (0.5, True)])
def test_a_lease_ends_when_its_timer_is_due(late_s: float, is_split: bool) -> None:
    scenario = plan_timeline("none", LEASE, ids="ascending")
    view_model = make_view_model(scenario, has_real_leases=True)
    view_model.follow(elect(scenario, 0, 0, 1, range(5)) + elect(scenario, 2, 1, 1, range(1, 5)))
    timer = Event(3 * 10**9, 0, EventKind.TIMER, late=round(late_s * 1e9))
    view_model.follow([timer, Event(timer.time, 0, EventKind.ELECT, term=1, work=10)])
    view = view_model.show(4 * 10**9)
    assert ("Split brain" in view.fault_log[0].then) == ("split brain" in dict(view.strip).values()) == is_split
