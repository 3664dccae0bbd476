"""Tell a node which others have crashed: as the launcher reports, or as heartbeats suggest."""

import zlib
from array import array
from functools import partial

from algorithms.model import Key, Position
from algorithms.reelection import Reelection
from bench.engines.base.fault_injector import choose_suspicions
from bench.engines.processes.ipc import log_records as records
from bench.engines.processes.ipc import pipe_frames
from bench.engines.processes.ipc import shared_memory as shm
from bench.engines.processes.ipc.log_records import Record
from bench.engines.processes.node.event_loop import EventLoop
from bench.trial.failure_detector import Heartbeat, Reaction


class SuspectingLoop(EventLoop):
    """An event loop with a failure detector."""

    __slots__ = {
        "changed": "when the suspicions last changed (ns)",
        "incarnation": "how often the node came back from a crash",
        "suspected": "positions that are down, as far as the node knows",
        "victims": "reported crashes on which it has not acted yet",
    }

    incarnation: int
    suspected: set[Position]
    victims: list[Position]

    def note_crash(self, position: Position, is_old: bool) -> None:
        """Suspect a node; unless the crash `is_old`, also prepare to act on it."""
        self.node.suspected |= {self.node.port_to(position)}
        if not is_old:
            if not self.victims:
                self.ready.append(self.handle_crashes)
            if position not in self.suspected:  # otherwise this only reminds the node
                self.victims.append(position)
        self.suspected.add(position)
        self.publish_pending()

    def note_recovery(self, position: Position) -> None:
        """Trust a node again, unless one of its heartbeats has already ended the suspicion."""
        if position in self.suspected:
            self.suspected.remove(position)
            self.trust(position)

    def suspicions_to_handle(self, *victims: Position) -> list[Position]:
        """Return the suspicions that this node acts on, given these new `victims`."""
        leader = self.node.leader
        return choose_suspicions(self.scenario, self.position, leader, self.suspected, *victims)

    def handle_crashes(self) -> None:
        """Handle the crashes that the launcher reported; all nodes do so simultaneously."""
        victims = self.victims
        self.victims = []
        for victim in self.suspicions_to_handle(*victims):
            self.suspect(victim)

    def suspect(self, position: Position, again: bool = False) -> None:
        """Run `on_suspect`, perhaps for a suspicion that was already logged."""
        now = self.clock()
        self.log(Record(records.SUSPECTED, position, value=again, time=now))
        self.run_on_suspect(position, now)

    def run_on_suspect(self, position: Position, now: int) -> None:
        self.run_handler(
            "on_suspect", lambda: self.node.on_suspect(self.node.port_to(position)), now
        )

    def trust(self, position: Position) -> None:
        now = self.clock()
        self.node.suspected -= {self.node.port_to(position)}
        self.log(Record(records.TRUSTED, position, time=now))
        self.run_handler("on_trust", lambda: self.node.on_trust(self.node.port_to(position)), now)

    # -- the heartbeat detector --------------------------------------------------------------------

    def start_detector(self) -> None:
        """Start the heartbeat detector, if the scenario has one."""
        if self.scenario.detector_timing is None or self.detector is not None:
            return
        now = self.clock()
        self.changed = now
        back = self.incarnation > 0
        self.detector = self.scenario.start_detector(self.position, self.suspected, now, back)
        self.publish_suspects()

    def tick_detector(self, now: int) -> None:
        """Let the heartbeat detector begin a period, or act on a timeout."""
        assert self.detector is not None
        if now >= self.detector.next_beat:
            self.words[shm.LAST_BEAT] = now
        leader = self.scenario.position_of(self.node.leader)
        leader_id = self.scenario.ids[self.position] if leader == self.position else 0
        self.react(self.detector.tick(now, leader, leader_id), now)
        self.notify_suspicions()
        if now - self.changed > self.detector.timeout:
            for followed in self.suspicions_to_handle():
                self.changed = now
                self.suspect(followed, again=True)

    def react(self, reaction: Reaction, now: int, source: Position | None = None) -> None:
        """Execute the detector's output; `source` sent the message that caused it, if any."""
        for target, msg in reaction.sends:
            kind = self.kind_of[type(msg)]
            self.dispatch(target, kind, pipe_frames.encode(msg), ~self.position, 0, now, now)
        for position in reaction.trusts:
            self.trust(position)
        for position in reaction.suspects:
            self.node.suspected |= {self.node.port_to(position)}
            self.noticed[position] = position != source  # unless it has announced its own crash
        if reaction.trusts or reaction.suspects:
            self.changed = now
            self.publish_suspects()
            self.publish_pending()

    def notify_suspicions(self) -> None:
        """Notify the node of the suspicions that came together, as the simulator does.

        It knows of all before it handles one, and so opens one election and not one for each. The
        other nodes get a suspicion before the election that it starts, and start that themselves.
        """
        noticed = [position for position in self.noticed if position in self.suspected]
        for position in noticed:
            by_timeout = self.noticed[position]
            self.log(Record(records.SUSPECTED, position, check=by_timeout, time=self.clock()))
        self.noticed.clear()
        for position in noticed:
            for victim in self.suspicions_to_handle(position):
                if victim == position:
                    self.run_on_suspect(victim, self.clock())
                else:
                    self.suspect(victim, again=True)

    def publish_suspects(self) -> None:
        """Publish a checksum of the positions that the detector suspects."""
        assert self.detector is not None
        self.words[shm.SUSPECTS] = zlib.crc32(array("H", sorted(self.detector.suspected)))

    def receive_heartbeat(
        self, source: Position, kind: int, key: Key, body: bytes, now: int
    ) -> None:
        """Handle a message for the heartbeat detector."""
        if self.detector is None:
            return
        msg = self.decoders[kind](body)
        self.react(self.detector.hear(source, msg, now), now, source)
        if isinstance(msg, Heartbeat) and msg.leader and isinstance(self.node, Reelection):
            hear = partial(self.node.hear_leader, source, key, msg.leader)
            self.run_handler("a heartbeat", hear, now)
