"""Run interactive trials one after another while somebody is watching."""

import time
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from threading import Condition
from typing import Any

import msgspec
from msgspec.structs import replace

from algorithms.model import Model, Position
from bench._support.process_setup import interrupt
from bench.engines.base.interface import Finished, LiveTrial, Settings
from bench.engines.base.overlay import bound_messages
from bench.engines.base.validate_grid import needs_perfect_detector
from bench.live.view_model import LiveViewModel
from bench.runs.engine_registry import get_engine
from bench.runs.single_trial import bare_trial_settings
from bench.trial.execution_record import classify, name_kinds
from bench.trial.failure_detector import Detector
from bench.trial.faults.parser import parse_fault
from bench.trial.faults.plan import Injection
from bench.trial.faults.planner import make_plan
from bench.trial.leader_periods import LeaderHistory
from bench.trial.scenario import find_algorithm

IDLE_TIMEOUT_S = 600.0  # the session ends after this long without a viewer
POLL_INTERVAL_S = 0.2  # between checks for viewers' requests
KEEPALIVE_INTERVAL_S = 5.0  # between views while nothing happens
SLOW_HOP = 0.4  # seconds per hop in slow motion
SLOW_MARGIN = 0.1  # seconds by which δ exceeds the slowest message in slow motion
TRIAL_ENDED = "The trial has ended. Start a new election."
COMMAND_ENDED = "The command has ended. Start it again for a new election."
FAREWELL_TIMEOUT_S = 1.0  # for the viewers to get the last view
# The requests that mean the leader unless they name a node
LEADER_VERBS = {"crash": "crash", "pause": "pause", "cut": "isolate"}
# The system model of a real system is unknown. So are its terms, and no safety property is checked
UNKNOWN_MODEL = Model("complete", "asynchronous", "reliable", "crash", safety="eventual")


class ViewerRequest(msgspec.Struct, forbid_unknown_fields=True):
    """An action that a viewer requests."""

    # crash, pause, cut, halves or back; or `real` or `slow`, to restart at that pace
    what: str
    node: Position | None = None  # the target; None means the leader, or all nodes for `back`


class LiveSession:
    """A sequence of interactive trials, with their views and their viewers' requests.

    Parameters:
        options: the options of a trial, as for `run`.
        keep: called with each finished trial and the settings that reproduce it.
    """

    def __init__(
        self,
        options: Mapping[str, Any],
        keep: Callable[[Settings, Finished], None] | None = None,
    ) -> None:
        self.keep = keep
        options = {"engine": "processes", **options}  # also where the default is the simulator
        first = bare_trial_settings(options)
        self.engine = get_engine(first.engine)
        (self.algorithm,) = first.algorithms
        self.model = UNKNOWN_MODEL
        self.classes = dict[str, str]()  # message classes by kind, as in a `Log`
        self.paces = {"real": first}
        self.pace = "real"
        if "delta" in self.engine.options:  # the engine runs algorithms, not real systems
            node_class = find_algorithm(self.algorithm)
            self.model = node_class.model
            classes = {name: classify(kind) for kind, name in name_kinds(node_class).items()}
            self.classes = {name: it for name, it in classes.items() if it != "segment"}
            self.paces = choose_paces(self.model, first.nodes[0], options)

        self.changed = Condition()  # guards the fields below, and signals a new view
        self.next_pace: str | None = None  # the pace at which a viewer has asked to restart
        self.view = b""  # the latest
        self.number = 0  # of views so far
        self.viewers = 0
        self.last_viewer_left = time.monotonic()  # monotonic seconds
        self.error = ""  # why the trial has ended; empty while it runs
        self.is_over = False  # whether the last view has been published
        self.parts = dict[str, int]()  # the `Injection.part` of each fault so far

        self.is_starting = True  # whether no trial is there that an interrupt could lose
        self.is_interrupted = False
        # The current trial and its view model, both set by `run`
        self.trial: LiveTrial
        self.view_model: LiveViewModel

    # -- the thread that reads the trials ----------------------------------------------------------

    def run(self) -> Generator[LiveTrial, None, None]:
        """Run trials, and yield each when it has started.

        Stops after `interrupt`, or after `IDLE_TIMEOUT_S` without a viewer.
        """
        while not self.is_ending():
            self.pace = self.next_pace or self.pace
            self.next_pace = None
            with self.engine.run_interactive(self.paces[self.pace]) as trial:
                self.is_starting = False
                self.begin(trial)
                yield trial
                self.watch(trial)
                if self.is_ending():  # the page's clock must not run on while the trial is stored
                    self.end(COMMAND_ENDED)
                self.store(trial)
            self.is_starting = True

    def interrupt(self, signal: int, frame: object) -> None:
        """Handle a termination signal: end once the trial is stored, or else at once.

        An exception could strike in the middle of reading or storing the trial.
        """
        self.is_interrupted = True
        if self.is_starting:
            interrupt(signal, frame)

    def close(self) -> None:
        """Tell all viewers that the command has ended, and wait until they have heard it."""
        with self.changed:
            self.is_over = True
            self.end(COMMAND_ENDED)
            self.changed.wait_for(lambda: not self.viewers, FAREWELL_TIMEOUT_S)

    def begin(self, trial: LiveTrial) -> None:
        """Show a new trial to all viewers."""
        beats = self.pace == "slow"
        has_leases = self.model.safety == "lease"
        history = LeaderHistory(trial.scenario, self.model, trial.by_majority, has_leases)
        with self.changed:
            self.trial = trial
            self.error = ""
            self.view_model = LiveViewModel(history, self.classes, beats, time.monotonic_ns())
            self.publish()

    def end(self, reason: str) -> None:
        """Stop the time of the view, and tell all viewers why."""
        with self.changed:
            self.error = reason
            if self.view_model.ended is None:
                self.view_model.ended = time.monotonic_ns()
            self.publish()

    def store(self, trial: LiveTrial) -> None:
        """Store a finished trial, if the session is being recorded."""
        if self.keep is None:
            return
        row, kinds, log = trial.end()
        settings = msgspec.structs.replace(self.paces[self.pace], faults=(row.fault,))
        self.keep(settings, (row, kinds, log))

    def is_abandoned(self) -> bool:
        """Return whether there has been no viewer for `IDLE_TIMEOUT_S`."""
        return not self.viewers and time.monotonic() > self.last_viewer_left + IDLE_TIMEOUT_S

    def is_ending(self) -> bool:
        return self.is_interrupted or self.is_abandoned()

    def watch(self, trial: LiveTrial) -> None:
        """Follow a trial until a viewer restarts it or the session ends."""
        shown = time.monotonic()
        while not self.next_pace and not self.is_ending():
            events = trial.read(POLL_INTERVAL_S)
            if events is None:  # it has ended
                if not self.error:
                    self.end(trial.end()[0].error or TRIAL_ENDED)
                time.sleep(POLL_INTERVAL_S)
            with self.changed:
                is_due = time.monotonic() >= shown + KEEPALIVE_INTERVAL_S
                if events and self.view_model.follow(events):
                    is_due = True
                if is_due:
                    self.publish()
                    shown = time.monotonic()

    def publish(self) -> None:
        """Send the current view to all viewers."""
        view = msgspec.to_builtins(self.view_model.show(time.monotonic_ns()))
        view |= {"pace": self.pace, "error": self.error, "is_last": self.is_over}
        self.view = msgspec.json.encode(view)
        self.number += 1
        self.changed.notify_all()

    # -- the threads of viewers --------------------------------------------------------------------

    def follow(self) -> Iterator[bytes]:
        """Yield the current and all later views as server-sent events. Slow viewers skip some."""
        seen = 0
        is_last = False
        with self.changed:
            self.viewers += 1
        try:
            while not is_last:
                with self.changed:
                    if self.number == seen:
                        self.changed.wait(2 * KEEPALIVE_INTERVAL_S)
                    view = self.view
                    seen = self.number
                    is_last = self.is_over
                if view:  # otherwise the first trial has not begun
                    yield b"data: " + view + b"\n\n"
        finally:
            with self.changed:
                self.viewers -= 1
                self.last_viewer_left = time.monotonic()
                self.changed.notify_all()

    def handle(self, request: ViewerRequest) -> str | None:
        """Carry out a viewer's request, or return why there was nothing to do.

        Raises:
            ValueError: if this trial does not support it.
        """
        with self.changed:
            trial = self.trial
            if request.what in self.paces:
                self.next_pace = request.what
                return None
            if request.what not in (*trial.possible, "back"):
                choice = ", ".join(trial.possible)
                raise ValueError(f"{request.what!r} is not supported here; choose {choice} or back")
            if self.error:
                return TRIAL_ENDED
            if request.what == "back":
                return self.restore(request.node)
            return self.inject(request)

    def restore(self, node: Position | None) -> str | None:
        """End the faults of a node, or all. If there are none, return a notice."""
        injections = self.view_model.restoring_injections(node)
        if not injections:
            return "There was nothing to restore."
        self.send_injections(injections)
        return None

    def inject(self, request: ViewerRequest) -> str | None:
        """Inject a fault. If it means the leader and there is none, return a notice."""
        means_leader = request.node is None and request.what in LEADER_VERBS
        if means_leader and not self.view_model.leadership.update(time.monotonic_ns()).leaders:
            return f"There was no leader to {LEADER_VERBS[request.what]}."
        fault = parse_fault(self.format_fault(request))
        self.send_injections(make_plan((fault,), self.trial.scenario.ids, (), 0, 0).injections)
        return None

    def send_injections(self, injections: Sequence[Injection]) -> None:
        """Pass injections to the trial, where each new fault is a part of its own."""
        for injection in injections:
            self.parts.setdefault(injection.fault, len(self.parts))
        self.trial.inject(*(replace(it, part=self.parts[it.fault]) for it in injections))

    def format_fault(self, request: ViewerRequest) -> str:
        """Format a request as a fault specification that reproduces it."""
        view_model = self.view_model
        node = request.node
        if request.what == "halves":  # a partition targets links, so any live node can apply it
            alive = set(range(len(view_model.ids))) - view_model.history.monitor.down
            node = min(alive, default=0)
        seconds = (time.monotonic_ns() - view_model.began) / 1e9
        where = "" if node is None else f",node={node}"
        return f"strike:{request.what},at={seconds:.3f}s{where}"


def choose_paces(model: Model, n: int, options: Mapping[str, Any]) -> dict[str, Settings]:
    """Return the settings for each pace. The user's options take precedence."""
    usual = {}
    # Use a heartbeat detector, so that crashes are detected as late as in practice. Exceptions: an
    # algorithm with its own heartbeats, and one whose simultaneous start needs the perfect detector
    if model.pulse is None and not needs_perfect_detector(model):
        usual["detector"] = Detector.HEARTBEAT
    delta = max(50, 4 * n)  # ms; many nodes delay one another
    real = bare_trial_settings({**usual, "delta": f"{delta}ms", **options})
    hop = f"{1000 * SLOW_HOP:g}ms"
    # On a `--topology`, a message may take several hops
    slowest = max(SLOW_HOP, bound_messages(replace(real, latency=hop)))
    slow = {"delta": f"{1000 * (slowest + SLOW_MARGIN):.0f}ms", "latency": hop}
    return {"real": real, "slow": bare_trial_settings({**usual, **slow, **options})}
