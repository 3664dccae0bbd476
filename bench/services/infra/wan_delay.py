"""Emulate WAN latency between servers.

Each packet is delayed as a latency model says. The kernel can do this with netem, but many kernels
lack that module, so packets between servers pass through a TUN device and a forwarding process
instead. Traffic from the suite and from clients is not delayed.
"""

import os
import random
import struct
import time
from collections import defaultdict
from collections.abc import Sequence
from fcntl import ioctl
from heapq import heappop, heappush
from select import select
from typing import NamedTuple

from bench.trial.network.latency import make_link_sampler

TUN_DEVICE = "/dev/net/tun"
TUNSETIFF = 0x400454CA
IFF_TUN = 0x0001
IFF_NO_PI = 0x1000  # no packet information header: the device yields raw IP packets
DESTINATION_LAST_BYTE = 19  # offset in an IPv4 header


def open_tun(name: str) -> int:
    """Create a TUN device in this thread's network namespace; return its file descriptor."""
    device = os.open(TUN_DEVICE, os.O_RDWR)
    ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI))
    return device


def delay_skip_reason() -> str | None:
    """Return why this machine cannot delay packets and what to do, or None if it can."""
    if os.access(TUN_DEVICE, os.R_OK | os.W_OK):
        return None
    how = f"load it with modprobe tun, or start the container with --device {TUN_DEVICE}"
    return f"{TUN_DEVICE} cannot be opened; {how}"


class DelayedPacket(NamedTuple):
    """A packet in flight, ordered by its arrival time (ns)."""

    due: int
    number: int  # sequence number, which keeps packets with equal times in FIFO order
    sink: int
    packet: bytes


def forward_packets(devices: Sequence[int], first: int, latency: str, cut: memoryview) -> None:
    """Forward packets between servers forever, in FIFO order on each link.

    Parameters:
        devices: the servers' TUN devices.
        first: the last byte of the first server's address.
        latency: the delay of a packet, in the syntax of `make_link_sampler`; `+` adds several.
        cut: for each link, by sender and then receiver, whether it drops packets.
    """
    n = len(devices)
    rng = random.Random(0)
    samplers = [make_link_sampler(part, 0.001, rng) for part in latency.split("+")]
    pending: list[DelayedPacket] = []
    # for each link, the arrival time of its last packet, which none may overtake
    last = defaultdict[int, int](int)
    number = 0
    while True:
        due = max(0, pending[0].due - time.monotonic_ns()) / 1e9 if pending else None
        ready, _, _ = select(devices, [], [], due)
        now = time.monotonic_ns()
        for source, device in enumerate(devices):
            if device not in ready:
                continue
            packet = os.read(device, 1 << 16)
            sink = packet[DESTINATION_LAST_BYTE] - first
            link = source * n + sink
            # The kernel also sends IPv6 neighbour discovery
            is_plain = packet[0] >> 4 == 4
            if is_plain and 0 <= sink < n and not cut[link]:
                delay = sum(sample(source, sink) for sample in samplers)
                last[link] = max(last[link], now + delay)
                number += 1
                heappush(pending, DelayedPacket(last[link], number, sink, packet))
        while pending and pending[0].due <= now:
            delayed = heappop(pending)
            os.write(devices[delayed.sink], delayed.packet)
