"""Timelines of faults on real processes. Every check reads the times that the trial recorded."""

from types import SimpleNamespace

import pytest

from bench.engines.processes.collect.build_execution import build_monitor
from bench.engines.processes.ipc.launcher_protocol import Observation
from bench.engines.processes.ipc.log_records import CAUGHT_UP, PARTITIONED, Record, select_records
from bench.engines.processes.node.worker import Worker
from bench.trial.execution_record import FOREVER, FiredFault, StopReason
from tests.helpers.histories import make_scenario
from tests.helpers.node_states import node_state
from tests.helpers.timelines import MISSED_CHANGES, check_links, draw_timeline, observe_timeline, plan_timeline


@pytest.mark.parametrize("seed", range(4))
def test_messages_are_dropped_on_exactly_the_links_that_are_down(engine, seed):
    played = observe_timeline(engine, draw_timeline(seed))
    assert check_links(played)["healthy"]
    assert not played.row.is_broken


def test_a_node_learns_what_happened_to_its_links_while_it_was_paused_or_down(engine):
    played = observe_timeline(engine, MISSED_CHANGES, "bully")
    assert check_links(played)["down"]
    assert played.row.faults_fired == 5


def test_healing_one_cut_opens_no_other(engine):
    """Few messages fall into such a gap, so this reads how many links the isolated node had down."""
    seen = engine.observe(plan_timeline("cut:0,for=600ms+cut:1-2,for=100ms", latency="0", delta="30ms"))
    assert [it.value for it in select_records(seen.nodes[0].log, (PARTITIONED,))] == [4, 4, 0]


def test_catching_up_with_one_pause_does_not_end_the_next():
    fired = [
        FiredFault("", "pause", 0, 10),
        FiredFault("", "resume", 0, 20),
        FiredFault("", "pause", 0, 21, confirmed=23),
    ]
    node = node_state(Record(CAUGHT_UP, time=22, check=22), Record(CAUGHT_UP, time=90, check=90))
    seen = Observation((0,), 0, 0, 0.25, StopReason.SETTLED, "", fired, [node], FOREVER)
    assert build_monitor(seen, make_scenario(n=1)).pauses[-1].end == 90


def test_a_pause_while_a_node_reads_its_links_leaves_it_with_the_latest():
    written = ["before the pause"]
    applied = []

    def apply_after_pause(state):
        written.append("during the pause")
        applied.append(state)

    memory = SimpleNamespace(read_network=lambda: written[-1])
    Worker.read_network(SimpleNamespace(memory=memory, transport=SimpleNamespace(set_network=apply_after_pause)))
    assert applied[-1] == "during the pause"


def test_a_node_that_never_resumes_is_down(engine):
    played = observe_timeline(engine, "strike:pause,at=100ms,node=0")
    assert (played.row.verdict, played.execution.live) == ("elected", (1, 2, 3, 4))


def test_without_a_leader_the_last_one_is_meant(engine):
    played = observe_timeline(engine, "crash:all,for=300ms+cut:leader,at=100ms,for=100ms")
    (cut,) = played.fired("cut")
    leaders = [it.position for it in played.execution.monitor.intervals if it.begin < cut.time]
    assert cut.position == leaders[-1]
