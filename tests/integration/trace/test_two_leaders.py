"""The views of a trace show two leaders for as long as the row has them, and call them what the report does."""

import tempfile
from itertools import pairwise
from pathlib import Path

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from bench.trace.playback import make_playback
from bench.trace.playback_schema import to_ms
from bench.trial.events import make_log
from bench.trial.format_names_and_units import format_ms
from bench.trial.labels import MAJORITY
from bench.trial.measure_row import make_row
from bench.engines.simulate.recording import record
from tests.helpers.fake_runs import read
from tests.helpers.process_trials import LEASE
from tests.helpers.timelines import draw_timeline, plan_timeline

NO_QUORUM = "tests.faulty_algorithms.quorum_bugs:NeedsNoQuorum"
ALGORITHMS = ("raft", "bully", "ring", "omega", LEASE, NO_QUORUM)
# Timelines always heal, and begin under a leader. These do not
OTHER_FAULTS = (
    *("none", "loss:0.3", "leader-crash", "cascade:3", "crash:random=1,within=30ms", "pause:leader"),
    *("partition:leader-alone", "partition:halves", "cut:f1/f2-4", "partition:leader-alone,for=1s+drift:0.45"),
)
FAULTS = st.integers(0, 10**6).map(draw_timeline) | st.sampled_from(OTHER_FAULTS)
STEP_ROUNDING_MS = 0.001


def simulate(algorithm, fault, rep=0):
    """Return the execution, the row and the log of a trial."""
    scenario = plan_timeline(fault, algorithm, rep=rep, detector="heartbeat", horizon="4s")
    execution, events = record(scenario)
    row, _ = make_row(execution, scenario, "run", 0, 0, "simulate")
    return execution, row, make_log(events, execution, row, scenario)


def read_outcome(row, log):
    """Return the column `outcome` that a report gives a trial."""
    needs = {row.algorithm: [MAJORITY]} if log.by_majority else {}
    with tempfile.TemporaryDirectory() as folder:
        return read(Path(folder) / "run", [row], needs=needs).trials["outcome"].iloc[0]


def measure_overlap_ms(playback, end_ms):
    """Return for how long the player's clock runs, from 0 to `end_ms`, in steps that name two leaders."""
    times = [min(max(playback.steps[it.step - 1].time, 0), end_ms) for it in playback.leaderships]
    lengths = [end - begin for begin, end in pairwise([*times, end_ms])]
    return sum(length for it, length in zip(playback.leaderships, lengths, strict=True) if it.name)


@settings(max_examples=40)
@given(st.sampled_from(ALGORITHMS), FAULTS, st.integers(0, 9))
@example("raft", "pause:leader,for=1s", 0)
@example("raft", "partition:leader-alone,for=1s", 0)
@example("bully", "partition:leader-alone,for=1s", 0)
def test_the_player_has_the_two_leaders_of_the_row(algorithm, fault, rep):
    execution, row, log = simulate(algorithm, fault, rep)
    playback = make_playback(log)
    shown_ms = measure_overlap_ms(playback, (execution.end - execution.began) / 1e6)
    assert shown_ms == pytest.approx(1e3 * row.overlap_s, abs=STEP_ROUNDING_MS * len(playback.leaderships))

    names = {it.name for it in playback.leaderships if it.name}
    assert bool(names) == (row.overlap_s > 0 or row.leaders > 1)
    assert names == playback.jumps.keys() & {"split brain", "stale leader"}
    outcome = read_outcome(row, log)
    if not names:
        # Two leaders of one term need not lead at the same time
        assert outcome not in ("split brain", "stale leader") or "violation" in playback.jumps
    elif outcome in ("no leader", "disagreement", "aborted"):  # which hide a stale leader
        assert names == {"stale leader"}
    elif isinstance(outcome, str):  # an invalid trial has none
        assert names == {outcome}
    if row.overlap_s:
        (name,) = names
        assert f"{name} for {format_ms(row.overlap_s)} ms." in playback.steps[-1].text.lower()
