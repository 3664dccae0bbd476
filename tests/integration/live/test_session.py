"""A session of live trials: it ends when it is alone, and every viewer sees the truth."""

import json
from collections.abc import Iterator
from threading import Thread
from typing import Any

import pytest

from bench.live import session as live
from bench.live.session import LiveSession, ViewerRequest
from tests.helpers.waiting import wait_until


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
