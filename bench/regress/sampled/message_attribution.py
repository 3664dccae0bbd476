"""Count the messages of a simulated trial, by their type and by the event that sends them."""

from collections import Counter, defaultdict
from collections.abc import Mapping
from itertools import groupby
from random import Random
from typing import Any

from algorithms.effects import Effect, Segment, Send
from algorithms.model import Key, Message, Node, Port, Position
from bench.engines.simulate.link_and_process_faults import DETECTOR_MESSAGES
from bench.engines.simulate.state import ON_NEWS, ON_START, ON_SUSPECT, ON_TIMEOUT, ON_TRUST
from bench.oracle.checked_simulation import CheckedSimulation
from bench.regress.sampled.payload import PAYLOAD, encode_payload, get_data
from bench.trial.availability import ends_in_deadlock, measure_availability, measure_uptime
from bench.trial.execution_record import COMPLETE, StopReason, TrialVerdict
from bench.trial.judge_election import compute_outcome, is_within_model, meets_assumptions
from bench.trial.resolve import runs_asyncio
from bench.trial.scenario import Scenario

SAFETY_VIOLATION = "safety violation"
DEADLOCK = "deadlock"
TCP_EVENT = "a connect or another TCP event"  # what a `Segment` is to a program
EVENT_WORDS = {
    ON_START: "the start",
    ON_TIMEOUT: "a time-out",
    ON_SUSPECT: "a suspicion",
    ON_TRUST: "the return of a node",
}


class CauseCountingSimulation(CheckedSimulation):
    """A simulation that also counts messages by type and by the event that caused them.

    These parts vary less than the total, so a line that sends twice is detected in fewer trials.

    Parameters:
        window: for how long the algorithm's own heartbeats count (s), from the first event at which
            a node changes its leader. So neither a timeout nor the wait for the end of the trial
            changes their number. Without a window, all of them count.
        draws_order: whether the seed, and not the code, orders the sends of one event.
        max_messages: after how many counted messages the trial is stopped.
    """

    def __init__(
        self,
        scenario: Scenario,
        window: float | None = None,
        draws_order: bool = False,
        max_messages: int | None = None,
    ) -> None:
        self.max_messages = max_messages
        self.causes = defaultdict[tuple[str, str], int](int)  # by message type and event
        self.counted = 0  # their sum
        self.uncounted = Counter[str]()  # heartbeats outside the window, by type
        self.uncounted_bytes = Counter[str]()
        self.window = None if window is None else round(window * 1e9)
        self.window_end: int | None = None  # ns; None until the window has begun
        self.counts_heartbeats = window is None
        self.send_order = Random(f"{scenario.seed}/sends") if draws_order else None
        super().__init__(scenario)
        self.encode = get_data if runs_asyncio(self.node_class) else encode_payload
        for position in self.live:
            self.instrument(position)

    def instrument(self, position: Position) -> None:
        """Wrap a node's `deliver` to count what it sends in response to messages."""
        node = self.nodes[position]
        assert node is not None
        deliver = node.deliver

        def counted(source: Position, port: Port, key: Key, msg: Message) -> bool:
            before = node.leader, node.epoch
            accepted = deliver(source, port, key, msg)
            if self.window is not None:
                self.note_change(self.now, node, before)
            if node.effects:
                event = TCP_EVENT if isinstance(msg, Segment) else type(msg).__name__
                self.count_sends(node, event)
            return accepted

        node.deliver = counted  # type: ignore[method-assign]

    def handle_local_event(  # noqa: PLR0913 (as in `EventLoop`)
        self, now: int, order: int, node: Node, position: Position, what: int, detail: Any
    ) -> bool:
        before = node.leader, node.epoch
        happened = super().handle_local_event(now, order, node, position, what, detail)
        if what != ON_NEWS:  # a message, which is already counted
            if self.window is not None:
                self.note_change(now, node, before)
            self.count_sends(node, EVENT_WORDS.get(what, "a recovery"))
        return happened

    def note_change(self, now: int, node: Node, before: tuple[int | None, int]) -> None:
        """Begin the window if a node has just changed its leader or term, and see if it is open."""
        assert self.window is not None
        if self.window_end is None and (node.leader, node.epoch) != before:
            self.window_end = now + self.window
        self.counts_heartbeats = self.window_end is not None and now < self.window_end

    def count_sends(self, node: Node, event: str) -> None:
        """Count the messages that a node has just sent in response to `event`."""
        sends = [effect.msg for effect in node.effects if type(effect) is Send]
        if not sends:
            return
        if self.send_order is not None and len(node.effects) > 1:
            if len(sends) > 1:
                node.effects[:] = shuffle_sends(node.effects, self.send_order)
            else:  # the same draw, without the shuffle that took a tenth of a trial
                self.send_order.random()
        encoded = None  # a broadcast is encoded only once
        size = 0
        for msg in sends:
            kind = type(msg)
            if issubclass(kind, Segment):
                continue
            if self.counts_heartbeats or kind not in self.periodic_kinds:
                self.causes[kind.__name__, event] += 1
                self.counted += 1
                continue
            if msg is not encoded:
                encoded = msg
                size = len(self.encode(msg))
            self.uncounted[kind.__name__] += 1
            self.uncounted_bytes[kind.__name__] += size
        if self.max_messages and self.counted > self.max_messages:
            self.left = 0  # the next event ends the trial

    def recover(self, position: Position) -> None:
        super().recover(position)
        self.instrument(position)

    def count_from_now(self) -> None:
        self.causes.clear()
        self.counted = 0
        self.uncounted.clear()
        self.uncounted_bytes.clear()
        self.window_end = None
        super().count_from_now()

    def stop_reason_when_idle(self, timeout: int) -> StopReason | None:
        """Go on until the window has ended."""
        is_measured = self.fault_model.began
        if is_measured and self.window_end is not None and self.clock < self.window_end:
            return None
        return super().stop_reason_when_idle(timeout)

    def observe(self) -> tuple[dict[str, int], bool]:
        """Run the trial, and return its counts and whether it terminated.

        The counts are messages by type, messages by type and cause, `PAYLOAD`, and `failed` (1
        unless there was exactly one leader).
        """
        execution = self.run()
        implicit = self.node_class.model.election == "implicit"
        verdict = compute_outcome(execution, self.scenario.ids, implicit).verdict

        counts = {PAYLOAD: self.count_bytes().total(), **self.count_messages()}
        counts["failed"] = 0 if verdict == TrialVerdict.ELECTED else 1
        # A deadlock sends few messages and has an endless downtime, which would distort the means
        is_deadlock = ends_in_deadlock(execution, self.scenario)
        return counts, execution.stop in COMPLETE and not is_deadlock

    # -- after the trial ---------------------------------------------------------------------------

    def count_messages(self) -> Counter[str]:
        """Return the counted messages: by type, and by type and cause."""
        counts = select_kinds(self.execution.sent, of_detector=False) - self.uncounted
        for (kind, event), number in self.causes.items():
            counts[f"{kind} after {event}"] = number
        return counts

    def count_bytes(self) -> Counter[str]:
        """Return the payload of the counted messages, by type."""
        return select_kinds(self.execution.bytes, of_detector=False) - self.uncounted_bytes

    def measure_window_uptime(self) -> float:
        """Return the fraction of the window in which a quorum followed a leader."""
        if not self.window or self.window_end is None:
            return 0.0
        begin = self.window_end - self.window
        return measure_uptime(self.execution, self.scenario, begin, self.window_end) / self.window

    def measure_downtime(self) -> float:
        """Return the time (δ) without a leader that a quorum follows, as in a row."""
        downtime = measure_availability(self.execution, self.scenario).downtime_s
        return (downtime or 0.0) / self.scenario.delta

    def name_defect(self) -> str | None:
        """Name what the model rules out and the trial had, or return None.

        That is `SAFETY_VIOLATION`, `DEADLOCK` or the class of an exception, but never a limit.
        """
        execution = self.execution
        model = self.node_class.model
        if execution.stop == StopReason.ERROR:
            name = type(self.raised).__name__ if self.raised else "exception"
            return name if meets_assumptions(model, execution, self.scenario) else None
        if self.monitor.violations:
            defect = SAFETY_VIOLATION
        elif execution.stop == StopReason.QUIESCENT and model.election == "explicit":
            is_elected = compute_outcome(execution, self.scenario.ids).leader is not None
            if is_elected:
                return None
            defect = DEADLOCK
        else:
            return None
        return defect if is_within_model(model, execution, self.scenario) else None


class DetectorCountingSimulation(CauseCountingSimulation):
    """A simulation that counts the messages of the failure detector, and not the algorithm's."""

    def count_messages(self) -> Counter[str]:
        return select_kinds(self.execution.sent, of_detector=True)

    def count_bytes(self) -> Counter[str]:
        return select_kinds(self.execution.bytes, of_detector=True)


def select_kinds(counts: Mapping[type[Message], int], of_detector: bool) -> Counter[str]:
    """Return the counts of the detector's message types, or of all others, by name."""
    kinds = [kind for kind in counts if (kind in DETECTOR_MESSAGES) == of_detector]
    return Counter({kind.__name__: counts[kind] for kind in kinds})


def shuffle_sends(effects: list[Effect], rng: Random) -> list[Effect]:
    """Draw the order of consecutive sends, but keep the order on each link.

    The result does not depend on the order in which the code has visited its ports.
    """
    shuffled = list[Effect]()
    for kind, group in groupby(effects, type):
        run: list[Any] = list(group)
        if kind is Send:
            ranks = {port: rng.random() for port in sorted({send.port for send in run})}
            run.sort(key=lambda send: ranks[send.port])
        shuffled += run
    return shuffled
