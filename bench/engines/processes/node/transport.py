"""Send the messages of one node, subject to link faults and partitions.

A message may be dropped or duplicated. One that is delayed or reordered is written at once, with
the time at which it is due, and waits in the `DelayQueue` of its receiver.
"""

import random
import select
from collections import deque
from collections.abc import Callable

from algorithms.model import Position
from bench.engines.processes.ipc import pipe_frames
from bench.trial.faults.network_state import NetworkState, SenderFaults
from bench.trial.faults.plan import MAX_REORDER_DELAY, Degrade, LinkFaults
from bench.trial.network.latency import LinkSampler
from bench.trial.scenario import Scenario


class Transport:
    """The sending side of one node, with its outboxes by position.

    It never blocks: frames for a full inbox are queued until `poll` reports room.
    """

    def __init__(
        self, position: Position, outboxes: list[int], poll: select.poll, io: pipe_frames.FrameIO
    ) -> None:
        self.write_frame = io.write
        self.transit = io.transit
        self.position = position
        self.outboxes = outboxes
        self.poll = poll
        self.queues: dict[Position, deque[bytes]] = {}  # frames for inboxes that are full
        # Told when a queue begins and ends, since its frames would die with this process
        self.on_full_inbox: Callable[[Position, bool], None] = lambda _peer, _is_full: None
        self.link_faults = LinkFaults()
        self.has_link_faults = False

    def reset(self, scenario: Scenario, incarnation: int) -> None:
        """Clear all state for a new trial, whose links have only their delay until it begins."""
        for peer in self.queues:
            self.poll.unregister(self.outboxes[peer])
        self.queues.clear()
        self.scenario = scenario
        self.incarnation = incarnation
        self.extra_delay = 0  # the delay (ns) that applies to the current event
        self.last_due: dict[Position, int] = {}  # of the last message on each link (ns)
        self.apply_faults(LinkFaults(), "set-up")
        if self.may_delay and scenario.network:
            # Otherwise the search for the shortest paths would delay the first message
            scenario.network.prepare(self.position)

    def begin(self, link_faults: LinkFaults) -> None:
        """Apply these link faults from now on."""
        self.apply_faults(link_faults, "weather")

    def apply_faults(self, link_faults: LinkFaults, stream: str) -> None:
        """Apply link faults, with the random numbers that `stream` names."""
        self.link_faults = link_faults
        self.write_delay = int(link_faults.write * 1e9)  # of messages after a `Save`
        has_latency = self.scenario.latency not in ("", "0")
        has_extra_delay = link_faults.delay not in ("", "0")
        is_held_up = bool(link_faults.write or link_faults.reorder or link_faults.spikes)
        # Known from the start, so that the random numbers are seeded once, and links stay FIFO
        plan = self.scenario.plan
        degrades = any(isinstance(it.action, Degrade) for it in plan.injections)
        self.may_delay = has_latency or has_extra_delay or is_held_up or degrades
        # On the virtual clock, a receiver may be behind the sender, and must not act before it
        self.may_delay |= bool(self.scenario.virtual_clock)
        self.has_link_faults = self.may_delay or bool(link_faults.loss or link_faults.duplicate)
        self.set_network(())
        if not self.has_link_faults:
            return  # seeding a generator takes a fifth of a node's reset
        seed = f"{self.scenario.seed}/{stream}/{self.position}"
        self.rng = random.Random(f"{seed}/{self.incarnation}" if self.incarnation else seed)
        self.delays = list[LinkSampler]()
        if has_latency:
            by_ends = self.scenario.make_link_sampler(self.rng)
            self.delays.append(
                by_ends or self.scenario.sample_delay(self.scenario.latency, 1.0, self.rng)
            )
        if has_extra_delay:
            self.delays.append(self.scenario.sample_delay(link_faults.delay, 1.0, self.rng))
        self.spikes = {it: self.scenario.sample_delay(it, 1.0, self.rng) for it in plan.spikes}

    def set_network(self, state: NetworkState) -> None:
        """Replace the timed and targeted faults on this node's links."""
        self.links = SenderFaults(self.position, state, self.link_faults)
        # Whether every message is sent immediately, exactly once
        self.fast_path = not self.has_link_faults and not self.links.down

    def draw_copies(self, peer: Position) -> int:
        """Draw how many copies of the next message to `peer` are sent: 0, 1 or 2."""
        link_faults = self.links.degraded.get(peer, self.link_faults)
        if peer in self.links.down:
            return 0
        if link_faults.loss and self.rng.random() < link_faults.loss:
            return 0
        if link_faults.duplicate and self.rng.random() < link_faults.duplicate:
            return 2
        return 1

    def put(self, peer: Position, frames: list[bytes], now: int) -> None:
        """Write the frames of one message, which was sent at `now` (ns)."""
        due = self.draw_due(peer, now) if self.may_delay else None
        for frame in frames:
            self.transmit(peer, frame if due is None else pipe_frames.delay_frame(frame, due))

    def draw_due(self, peer: Position, now: int) -> int:
        """Draw when (ns) a message arrives: in FIFO order, unless it is reordered."""
        due = now + self.extra_delay + self.transit.get(peer, 0)
        for delay in self.delays:
            due += delay(self.position, peer)
        link_faults = self.links.degraded.get(peer, self.link_faults)
        for spike in link_faults.spikes:
            due += self.spikes[spike](self.position, peer)
        due = max(due, self.last_due.get(peer, 0) + 1)
        if link_faults.reorder and self.rng.random() < link_faults.reorder:
            # Later messages do not wait for this one
            return due + int(self.rng.uniform(1, MAX_REORDER_DELAY) * self.scenario.delta * 1e9)
        self.last_due[peer] = due
        return due

    def transmit(self, peer: Position, frame: bytes) -> None:
        """Write a frame, or queue it behind others for the same inbox."""
        queue = self.queues.get(peer)
        if queue is None:
            try:
                self.write_frame(self.outboxes[peer], frame)
                return
            except BlockingIOError:
                queue = deque()
                self.queues[peer] = queue
                self.poll.register(self.outboxes[peer], select.POLLOUT)
                self.on_full_inbox(peer, True)
        queue.append(frame)

    def flush(self) -> None:
        """Write frames that were queued for full inboxes."""
        for peer in list(self.queues):
            queue = self.queues[peer]
            try:
                while queue:
                    self.write_frame(self.outboxes[peer], queue[0])
                    queue.popleft()
            except BlockingIOError:
                continue
            del self.queues[peer]
            self.on_full_inbox(peer, False)
            self.poll.unregister(self.outboxes[peer])
