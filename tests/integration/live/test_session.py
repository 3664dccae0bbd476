"""A session of live trials: it ends when it is alone, and every viewer sees the truth."""

import json
import time
from collections.abc import Callable, Iterator
from contextlib import closing
from pathlib import Path
from threading import Thread
from typing import Any

import pytest

from bench.live import session as live
from bench.live.session import LiveSession, ViewerRequest
from bench.trial.events import Event
from bench.trial.execution_record import EventKind
from tests.helpers.asyncio_programs import VOTE
from tests.helpers.needs import need_system
from tests.helpers.waiting import wait_until

SLOW_RAFT = """
import time

from algorithms.quorum.raft import Raft


class Slow(Raft):
    def on_timeout(self, name):
        time.sleep(0.05)
        super().on_timeout(name)
"""


class Viewer(Thread):
    """Somebody who has the page open; `view` is the latest view."""

    def __init__(self, session: LiveSession) -> None:
        super().__init__(daemon=True)
        self.views: Iterator[bytes] = session.follow()
        self.view: Any = None
        self.reads = True
        self.start()

    def run(self) -> None:
        for data in self.views:
            self.view = json.loads(data.removeprefix(b"data: "))
            if not self.reads:
                self.views.close()  # type: ignore[attr-defined]
                return

    def wait(self, leaders: list[int], down: int) -> None:
        def is_shown() -> bool:
            view = self.view
            return view is not None and view["leaders"] == leaders and str(view["nodes"]).count("down") == down

        wait_until(is_shown, f"leaders {leaders} with {down} nodes down")


def test_viewers_who_come_and_go_see_the_truth_and_it_ends_without_them(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(live, "KEEPALIVE_INTERVAL_S", 0.1)
    session = LiveSession({"algorithms": ["bully"], "nodes": "3"})
    running = Thread(target=lambda: [None for _ in session.run()], daemon=True)
    running.start()
    first = Viewer(session)
    first.wait([3], 0)
    session.handle(ViewerRequest("crash"))
    first.wait([2], 1)
    second = Viewer(session)
    second.wait([2], 1)
    assert second.view["fault_log"][-1][1] == "Crashed 3, the leader"
    first.reads = False
    first.join()
    session.handle(ViewerRequest("back"))
    second.wait([3], 0)
    assert session.viewers == 1
    with pytest.raises(ValueError, match="'shout' is not supported"):
        session.handle(ViewerRequest("shout"))
    monkeypatch.setattr(live, "IDLE_TIMEOUT_S", 0.0)
    assert running.is_alive(), "somebody still reads"
    second.reads = False
    running.join(30)
    assert not running.is_alive()


def read_until(session: LiveSession, is_wanted: Callable[[Event], bool]) -> Event:
    """Follow the session's trial until an event, and return it."""

    def read() -> Event | None:
        events = session.trial.read(0.1)
        assert events is not None, "the trial has ended"
        session.view_model.follow(events)
        return next(filter(is_wanted, events), None)

    return wait_until(read, "an event")


def test_a_resumed_node_is_paused_until_it_has_caught_up(tmp_path: Path) -> None:
    (tmp_path / "slow.py").write_text(SLOW_RAFT)
    session = LiveSession({"algorithms": [f"{tmp_path / 'slow.py'}:Slow"], "nodes": "3", "delta": "200ms"})
    with closing(session.run()) as trials:
        trial = next(trials)

        def wins(event: Event) -> bool:
            return event.what == EventKind.ELECT and event.leader == trial.scenario.ids[event.node]

        old = read_until(session, wins).node
        session.handle(ViewerRequest("pause", old))
        read_until(session, lambda it: it.what == EventKind.PAUSE)
        read_until(session, lambda it: wins(it) and it.node != old)
        session.handle(ViewerRequest("back"))
        shown = read_until(session, lambda it: it.what == EventKind.RESUME)
        _, _, log = trial.end()
    assert log is not None
    (stored,) = (it for it in log.events if it.what == EventKind.RESUME)
    assert shown.work == stored.work > 0


def test_a_trial_that_has_ended_takes_no_fault() -> None:
    session = LiveSession({"algorithms": ["bully"], "nodes": "3"})
    with closing(session.run()) as trials:
        next(trials).end()
        session.end("Node 2 raised IndexError")
        assert session.handle(ViewerRequest("crash", 0)) == "The trial has ended. Start a new election."


@pytest.mark.nightly
def test_the_second_leader_of_a_real_system_with_a_quorum_is_stale() -> None:
    need_system("etcd")
    session = LiveSession({"algorithms": ["etcd"], "nodes": "3"})
    with closing(session.run()) as trials:
        trial = next(trials)
        assert trial.record().elects_by_majority
        trial.end()
    now = time.monotonic_ns()
    session.view_model.follow([Event(now + who, who, EventKind.ELECT, leader=who + 1) for who in (0, 1)])
    assert session.view_model.show(now + 2).headline.text.endswith("2 leads. 1 is a stale leader.")


@pytest.mark.nightly
def test_the_page_knows_of_no_segment_and_nodes_have_clocks() -> None:
    for name in ("Acknowledging", "PunctualLease"):
        session = LiveSession({"algorithms": [f"tests.user_algorithms.timed:{name}"], "nodes": "3"})
        with closing(session.run()) as running:
            next(running)
            read_until(session, lambda event: event.what == EventKind.ELECT)
            assert "Ack" not in session.classes
            assert {sent.kind for sent in session.view_model.sent} <= {-1, 0, 1}  # heartbeats, Apply, Holder


def test_an_asyncio_program_elects_on_the_page() -> None:
    session = LiveSession({"algorithms": [VOTE], "nodes": "3"})
    with closing(session.run()) as running:
        next(running)
        read_until(session, lambda event: event.what == EventKind.ELECT)
        assert "Ask" in session.classes
        assert "Segment" not in session.classes
