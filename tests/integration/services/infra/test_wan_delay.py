"""The delays of several faults add up between real servers, too."""

import multiprocessing
import socket
import time
from contextlib import ExitStack

from bench.services.harness.options_and_rows import worker_key
from bench.services.infra.wan_delay import forward_packets
from tests.helpers.process_trials import scene

PACKET = bytes([0x45, *[0] * 18, 1])  # an IPv4 header, to the address that ends in 1


def test_no_packet_comes_before_the_sum_of_the_delays():
    *_, latency, _ = worker_key(scene("etcd", "delay:30ms+delay:40ms+leader-crash", 3))
    with ExitStack() as stack:
        ends = [stack.enter_context(end) for _ in range(2) for end in socket.socketpair(type=socket.SOCK_DGRAM)]
        sender, receiver = ends[::2]
        arguments = [device.fileno() for device in ends[1::2]], 0, latency, memoryview(bytes(4))
        forwarder = multiprocessing.get_context("fork").Process(target=forward_packets, args=arguments)
        forwarder.start()
        stack.callback(forwarder.join)
        stack.callback(forwarder.kill)
        receiver.settimeout(30)
        sent = time.monotonic()
        sender.send(PACKET)
        assert receiver.recv(100) == PACKET
        assert time.monotonic() - sent >= 0.07
