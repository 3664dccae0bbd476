"""Carry the frames of a node over TCP, and keep the clock that all hosts share.

The agent owns the sockets, as the launcher owns the pipes, so they outlive a killed node. A node is
never killed within a frame, so its successor finds the streams intact.
"""

import fcntl
import mmap
import os
import select
import socket
import struct
import termios
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager, suppress

from algorithms.model import Position
from bench.engines.processes.ipc.pipe_frames import HEADER, READ_BYTES, read_frames
from bench.trial.execution_record import FOREVER

# Of Linux's `struct tcp_info`: the state, and the bytes that the other end has acknowledged
TCP_INFO = struct.Struct("B119xQ")
TCP_ESTABLISHED = 1
TCP_ROUND_TRIPS = struct.Struct("68xI76xI")  # of the same: the smoothed and the shortest, in µs


class CommonClock:
    """The controller's monotonic clock (ns), as estimated by the processes of one host."""

    def __init__(self) -> None:
        self.offset = memoryview(mmap.mmap(-1, 8)).cast("q")  # shared with all later forks

    def now(self) -> int:
        return time.monotonic_ns() + self.offset[0]

    def advance_to(self, sent: int) -> None:
        """Apply Lamport's rule, so that no message arrives before it was sent."""
        if sent > self.now():
            self.offset[0] = sent - time.monotonic_ns()


class FrameLock:
    """Held by a node while it has read part of a frame, and by its agent to kill or pause it."""

    def __init__(self) -> None:
        self.file = os.memfd_create("frames")

    @contextmanager
    def hold(self, position: Position) -> Iterator[None]:
        fcntl.lockf(self.file, fcntl.LOCK_EX, 1, position)
        try:
            yield
        finally:
            fcntl.lockf(self.file, fcntl.LOCK_UN, 1, position)


def take_frames(link: socket.socket, before: int = FOREVER) -> tuple[bytes, int]:
    """Read the whole frames that were sent `before`; return them and the last time sent (ns)."""
    data = link.recv(READ_BYTES, socket.MSG_PEEK | socket.MSG_DONTWAIT)
    end = 0
    latest = 0
    while end + HEADER.size <= len(data):
        header = HEADER.unpack_from(data, end)
        if end + header[0] > len(data) or header[-1] >= before:
            break
        end += header[0]
        latest = max(latest, header[-1])
    return (link.recv(end) if end else b""), latest


def await_frame(link: socket.socket) -> tuple[bytes, int]:
    """Read a frame that has begun to arrive, and return it and the time sent (ns).

    Its start cannot stay in the socket: it may keep TCP's window closed to the rest.
    """
    frame = b""
    length, sent = HEADER.size, 0
    while len(frame) < length:
        piece = link.recv(length - len(frame))
        if not piece:
            raise ConnectionError("the connection was closed")
        frame += piece
        if len(frame) == HEADER.size:
            length, *_, sent = HEADER.unpack(frame)
    return frame, sent


def drain_link(link: socket.socket, before: int) -> Iterator[bytes]:
    """Yield the frames for a dead node that were sent `before` (ns)."""
    with suppress(OSError):  # the socket is empty, or the controller reports its host
        while True:
            frames, _ = take_frames(link, before)
            if not frames and before < FOREVER:
                return
            yield frames or await_frame(link)[0]


class NodeLinks:
    """The inbox of a node: its `pipe`, for its own host, and its connections to other hosts."""

    def __init__(
        self,
        pipe: int,
        links: Iterable[socket.socket],
        clock: CommonClock,
        unkillable: Callable[[], AbstractContextManager[None]],
    ) -> None:
        self.pipe = pipe
        self.unkillable = unkillable
        self.clock = clock
        self.links = {link.fileno(): link for link in links}
        self.inbox = select.epoll()
        self.inbox.register(pipe, select.EPOLLIN)
        self.room: dict[int, select.poll] = {}
        for descriptor in self.links:
            self.room[descriptor] = select.poll()
            self.room[descriptor].register(descriptor, select.POLLOUT)

    def attach(self) -> None:
        """Let the node read its connections. Its agent calls this once the node is set up."""
        for descriptor in self.links:
            self.inbox.register(descriptor, select.EPOLLIN)

    def read(self, _inbox: int) -> bytes:
        """Wait for input, and return whole frames."""
        ready = dict(self.inbox.poll())
        local = b""
        if self.pipe in ready:
            # It may hold a marker, which must follow all that has arrived by now
            local = read_frames(self.pipe)
            ready.update(self.inbox.poll(0))
            del ready[self.pipe]
        return b"".join(map(self.read_link, ready)) + local

    def read_link(self, descriptor: int) -> bytes:
        link = self.links[descriptor]
        try:
            frames, sent = take_frames(link)
            if not frames:
                with self.unkillable():
                    frames, sent = await_frame(link)
        except OSError:  # not the algorithm's fault: the controller reports the host
            self.inbox.unregister(descriptor)
            return b""
        self.clock.advance_to(sent)
        return frames

    def write(self, descriptor: int, frame: bytes) -> None:
        """Write a whole frame, or raise BlockingIOError."""
        if descriptor not in self.links:
            os.write(descriptor, frame)
            return
        # A socket is writable while a third of its buffer is free, which is more than a frame
        if not self.room[descriptor].poll(0):
            raise BlockingIOError
        try:
            self.links[descriptor].sendall(frame)
        except OSError:
            return  # as in `read_link`


def count_unacknowledged(link: socket.socket) -> int:
    """Return the bytes that were written to a connection and have not yet arrived."""
    return int(struct.unpack("i", fcntl.ioctl(link, termios.TIOCOUTQ, bytes(4)))[0])


def count_acknowledged(link: socket.socket) -> int:
    """Return the bytes that have arrived at the other end, or raise ConnectionError."""
    info = link.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, TCP_INFO.size)
    state, acknowledged = TCP_INFO.unpack(info)
    if state != TCP_ESTABLISHED:
        raise ConnectionError("the connection was closed")
    return int(acknowledged)


def measure_transit(link: socket.socket) -> int:
    """Return half of a connection's round trip (ns), to which a link delay adds."""
    info = link.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, TCP_ROUND_TRIPS.size)
    round_trip: int = min(TCP_ROUND_TRIPS.unpack(info.ljust(TCP_ROUND_TRIPS.size, b"\xff")))
    return round_trip * 1000 // 2
