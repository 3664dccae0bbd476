"""Attribute the messages of a simulated trial to the events and lines that send them."""

import os
import sys
from collections import Counter
from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager
from functools import cache
from types import FrameType
from typing import Any

from algorithms.effects import Send
from algorithms.model import Key, Message, Node, Port, Position
from bench.engines.simulate.state import ON_NEWS, ON_START, ON_SUSPECT, ON_TIMEOUT, ON_TRUST
from bench.regress.oracle.checked_simulation import CheckedSimulation
from bench.regress.sampled.payload import PAYLOAD, encode_payload
from bench.trial.execution_record import COMPLETE, TrialVerdict
from bench.trial.failure_detector import Heartbeat, Suspicion
from bench.trial.row import compute_outcome
from bench.trial.scenario import Scenario

EVENT_WORDS = {
    ON_START: "the start",
    ON_TIMEOUT: "a time-out",
    ON_SUSPECT: "a suspicion",
    ON_TRUST: "the return of a node",
}
Jump = tuple[str, int, int]  # in a file, from one line to another
SEND_METHODS = [Node.send.__code__, Node.pass_on.__code__, Node.broadcast.__code__]

# -- events that make nodes send -----------------------------------------------------------------


class CauseCountingSimulation(CheckedSimulation):
    """A simulation that also counts messages by type and by the event that caused them.

    These parts vary less than the total, so a line that sends twice is detected in fewer trials.
    """

    def __init__(self, scenario: Scenario) -> None:
        self.causes = Counter[tuple[str, str]]()  # by message type and event
        super().__init__(scenario)
        self.encode = encode_payload
        for position in self.live:
            self.instrument(position)

    def instrument(self, position: Position) -> None:
        """Wrap a node's `deliver` to count what it sends in response to messages."""
        node = self.nodes[position]
        assert node is not None
        deliver = node.deliver

        def counted(source: Position, port: Port, key: Key, msg: Message) -> bool:
            accepted = deliver(source, port, key, msg)
            self.count_sends(node, type(msg).__name__)
            return accepted

        node.deliver = counted  # type: ignore[method-assign]

    def count_sends(self, node: Node, event: str) -> None:
        """Count the messages that a node has just sent in response to `event`."""
        for effect in node.effects:
            if type(effect) is Send:
                self.causes[type(effect.msg).__name__, event] += 1

    def handle_local_event(  # noqa: PLR0913 (as in `EventLoop`)
        self, now: int, order: int, node: Node, position: Position, what: int, detail: Any
    ) -> bool:
        happened = super().handle_local_event(now, order, node, position, what, detail)
        if what != ON_NEWS:  # a message, which is already counted
            self.count_sends(node, EVENT_WORDS.get(what, "a recovery"))
        return happened

    def recover(self, position: Position) -> None:
        super().recover(position)
        self.instrument(position)

    def count_from_now(self) -> None:
        self.causes.clear()
        super().count_from_now()


def observe_trial(scenario: Scenario) -> tuple[dict[str, int], bool]:
    """Run a trial, and return its counts and whether it terminated.

    The counts are messages by type, messages by type and cause, `PAYLOAD`, and `failed` (1 unless
    there was exactly one leader).
    """
    simulation = CauseCountingSimulation(scenario)
    execution = simulation.run()
    implicit = simulation.node_class.model.election == "implicit"
    verdict = compute_outcome(execution, scenario.ids, implicit).verdict

    kinds = [kind for kind in execution.sent if kind not in (Heartbeat, Suspicion)]
    counts = {kind.__name__: execution.sent[kind] for kind in kinds if execution.sent[kind]}
    for (kind, event), number in simulation.causes.items():
        counts[f"{kind} after {event}"] = number
    counts[PAYLOAD] = sum(execution.bytes[kind] for kind in kinds)
    counts["failed"] = 0 if verdict == TrialVerdict.ELECTED else 1
    return counts, execution.stop in COMPLETE


def select_causes(counts: dict[str, int]) -> dict[str, int]:
    """Return only the counts by type and cause."""
    return {name: number for name, number in counts.items() if " after " in name}


# -- lines that run and send ---------------------------------------------------------------------


@contextmanager
def trace_lines(files: set[str]) -> Iterator[tuple[Counter[Jump], Counter[Hashable]]]:
    """Count which jumps between lines of `files` happen, and how many messages each line sends."""
    jumps = Counter[Jump]()
    sends = Counter[Hashable]()
    resolve = cache(os.path.realpath)  # code knows its file as the user has typed it
    files = set(map(resolve, files))

    def enter(frame: FrameType, what: str, _: object) -> Callable[..., Any] | None:
        """Trace a function call; Python then calls `step` for each of its lines."""
        if frame.f_code in SEND_METHODS:
            place, messages = send_site(frame)
            sends[place] += messages
        file = resolve(frame.f_code.co_filename)
        if file not in files:
            return None
        last = 0

        def step(frame: FrameType, what: str, _: object) -> Any:
            nonlocal last
            if what == "line":
                jumps[file, last, frame.f_lineno] += 1
                last = frame.f_lineno
            return step

        return step

    before = sys.gettrace()
    sys.settrace(enter)
    try:
        yield jumps, sends
    finally:
        sys.settrace(before)


def send_site(frame: FrameType) -> tuple[Hashable, int]:
    """Return the calling line and message type of a send, and how many messages it sends."""
    caller = frame.f_back
    assert caller is not None
    kind = type(frame.f_locals["msg"]).__name__
    messages = 1
    if frame.f_code == Node.broadcast.__code__:
        messages = len(frame.f_locals["self"].ports)
    return (caller.f_code.co_filename, caller.f_lineno, kind), messages
