"""The connections between hosts, their frames and their clocks, without a cluster."""

import os
import socket
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, nullcontext, suppress

import pytest

from bench.engines.hosts import connections
from bench.engines.hosts.clock_offsets import Offset, bound_error
from bench.engines.hosts.tcp_links import CommonClock, NodeLinks, take_frames
from bench.engines.processes.ipc.pipe_frames import HEADER, PIPE_BUF
from tests.helpers.waiting import wait_until

SECRET = b"of this run"
WANTED = (1, 2, 3)


def frame(body: bytes = b"", sent: int = 1) -> bytes:
    return HEADER.pack(HEADER.size + len(body), *[0] * 9, sent) + body


@pytest.fixture
def pair():
    with connections.listen("127.0.0.1") as listener, ThreadPoolExecutor() as pool:
        accepted = pool.submit(connections.accept, SECRET, listener, [WANTED])
        with (
            connections.dial(SECRET, {WANTED: listener.getsockname()})[WANTED] as one,
            accepted.result()[WANTED] as two,
        ):
            yield one, two


def test_only_a_caller_with_the_secret_is_accepted_and_others_delay_nothing():
    with connections.listen("127.0.0.1") as listener, ThreadPoolExecutor() as pool, ExitStack() as stack:
        address = listener.getsockname()
        accepted = pool.submit(connections.accept, SECRET, listener, [WANTED], 60)
        silent, halting = (stack.enter_context(socket.create_connection(address, 60)) for _ in range(2))
        halting.sendall(connections.make_greeting(SECRET, WANTED)[:-1])
        for secret, purpose in ((b"of another run", WANTED), (SECRET, (1, 2, 4))):
            with pytest.raises(ConnectionError):
                connections.dial(secret, {purpose: address})
        with connections.dial(SECRET, {WANTED: address})[WANTED] as caller, accepted.result()[WANTED] as link:
            assert link.getpeername() == caller.getsockname()
        assert silent.recv(1) == b"", "it is closed"


def test_a_listener_gives_up_and_a_caller_refuses_one_without_the_secret():
    with connections.listen("127.0.0.1") as listener, ThreadPoolExecutor() as pool:
        with pytest.raises(TimeoutError):
            connections.accept(SECRET, listener, [WANTED], 0.01)
        call = pool.submit(connections.dial, SECRET, {WANTED: listener.getsockname()})
        with listener.accept()[0] as link:
            link.sendall(link.recv(connections.GREETING_BYTES)[: connections.DIGEST_BYTES])  # it echoes the proof
            with pytest.raises(ConnectionError, match="does not know the secret"):
                call.result()


def test_half_a_frame_stays_in_the_socket_for_whoever_reads_next(pair):
    sender, receiver = pair
    first, second = frame(b"first", sent=5), frame(b"second", sent=9)
    sender.sendall(first + second[:-1])
    receiver.recv(len(first + second) - 1, socket.MSG_PEEK | socket.MSG_WAITALL)
    assert take_frames(receiver) == (first, 5)
    assert take_frames(receiver) == (b"", 0)
    sender.sendall(second[-1:])
    wait_until(lambda: receiver.recv(99, socket.MSG_PEEK) == second)
    assert take_frames(receiver, before=9) == (b"", 0)
    assert take_frames(receiver) == (second, 9)


def test_a_full_socket_takes_whole_frames_or_none_and_a_node_reads_them_all(pair):
    pipe, other_end = os.pipe()
    sender, receiver = (NodeLinks(pipe, [link], CommonClock(), nullcontext) for link in pair)
    longest = frame(bytes(PIPE_BUF - HEADER.size - 1))
    written = 0
    with suppress(BlockingIOError):
        while True:
            sender.write(pair[0].fileno(), longest)
            written += 1
    receiver.attach()
    read = b""
    while len(read) < written * len(longest):
        assert receiver.inbox.poll(60), "the rest of a frame is stuck"
        read += receiver.read(0)
    assert read == written * longest
    os.close(pipe)
    os.close(other_end)


def test_no_message_arrives_before_it_was_sent():
    clock = CommonClock()
    ahead = clock.now() + 10**12
    clock.advance_to(ahead)
    clock.advance_to(1)
    assert clock.now() >= ahead


def test_the_clock_error_is_that_of_the_two_worst_hosts_with_their_drift():
    before = [Offset(0, 10), Offset(100, 140), Offset(-7, -5)]
    assert bound_error(before, before) == 5 + 20
    assert bound_error(before, [*before[:2], Offset(20, 24)]) == 20 + 30
