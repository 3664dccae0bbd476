"""Put servers into network namespaces, to hide them from other users and to partition them."""

import ctypes
import mmap
import os
import socket
import struct
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from fcntl import ioctl
from functools import partial
from itertools import permutations
from pathlib import Path
from shutil import which

from bench._support.host.fork import fork
from bench.services.infra.wan_delay import forward_packets, open_tun

CLONE_NEWUSER = 0x10000000
CLONE_NEWNET = 0x40000000
SIOCSIFFLAGS = 0x8914
IFF_UP = 1
# in place of a server's index: the namespace of everything that is not a server
OUTSIDE = -1
# an unused MAC address
BLACKHOLE_MAC = "02:00:00:00:ff:ff"
# Runs a command with private shared memory, which vanishes with it however it is killed. The
# command is not root there, because PostgreSQL refuses to run as root
UNSHARE_IPC = (
    *("unshare", "--user", "--map-root-user", "--mount", "--ipc"),
    *("sh", "-c", 'mount -t tmpfs none /dev/shm && exec "$@"', "sh"),
    *("unshare", "--user", "--map-user=1000", "--map-group=1000"),
)
# The same, as PID 1 of a PID namespace, whose exit kills all its descendants
UNSHARE_PID = (*UNSHARE_IPC, "--pid", "--fork", "--kill-child", "--mount-proc")
KERNEL_SETTINGS = Path("/proc/sys")
# For each sysctl: the value that forbids unprivileged user namespaces, and one that allows them
USERNS_SYSCTLS = {
    "kernel.unprivileged_userns_clone": ("0", "1"),  # Debian
    "kernel.apparmor_restrict_unprivileged_userns": ("1", "0"),  # Ubuntu
    "user.max_user_namespaces": ("0", "10000"),  # every distribution
}

_libc = ctypes.CDLL(None, use_errno=True)


def command_succeeds(*command: str) -> bool:
    """Run a command, and return whether it succeeded."""
    with suppress(OSError):
        return subprocess.run(command, capture_output=True).returncode == 0
    return False


def namespace_hint() -> str:
    """Return a hint on how to allow namespaces on this machine."""
    missing = [program for program in ("unshare", "ip") if which(program) is None]
    if missing:
        return f"{' and '.join(missing)} not installed; apt install util-linux iproute2"
    found = []
    for name, (forbids, allows) in USERNS_SYSCTLS.items():
        file = KERNEL_SETTINGS / name.replace(".", "/")
        if file.exists() and file.read_text().strip() == forbids:
            found.append(f"{name}={allows}")
    if found:
        return f"allow them with sysctl -w {' '.join(found)}"
    return "run as root; in a container, start it with --privileged"


class VirtualNetwork:
    """A network namespace for each server, joined by a bridge.

    The bridge is in a namespace that this process moves into. All of it needs only unprivileged
    user namespaces, and vanishes with its processes. A partition points a neighbour entry at an
    unused MAC address, so packets are dropped silently, in one direction or both.

    Parameters:
        n: number of servers.
        latency: the delay between two of them, in the syntax of `forward_packets`; empty for no
            delay.

    Raises:
        OSError: if the system forbids namespaces; check `is_allowed` first.
    """

    def __init__(self, n: int, latency: str = "") -> None:
        self.n = n
        self.latency = latency
        # for each link, whether it drops packets; shared with the process that delays them
        self.dropped_links = memoryview(mmap.mmap(-1, n * n))
        unshare_network(0, 0)  # `ip` needs root

        self.namespaces = {OUTSIDE: os.open("/proc/self/ns/net", os.O_RDONLY)}
        for index in range(n):
            check_errno(_libc.unshare(CLONE_NEWNET))
            self.namespaces[index] = os.open("/proc/self/ns/net", os.O_RDONLY)
        self.enter(OUTSIDE)
        self._ip(OUTSIDE, "link add eth0 type bridge", *self._address_commands(OUTSIDE))
        for index in range(n):
            space = f"/proc/{os.getpid()}/fd/{self.namespaces[index]}"
            cable = f"link add v{index} type veth peer name eth0 netns {space}"
            self._ip(OUTSIDE, cable, f"link set v{index} master eth0 up")
            self._ip(index, "link set lo up", *self._address_commands(index))
        self.heal()

    def heal(self, *kept: set[tuple[int, int]]) -> None:
        """Restore all links but those `kept` down, also of servers that may yet restart."""
        self.set_links(set(permutations(self.namespaces, 2)).difference(*kept), up=True)

    def start_delay(self) -> None:
        """Route packets between servers through a delaying process, if there is a latency.

        That process is killed with the servers.
        """
        if not self.latency:
            return
        devices = []
        for index in range(self.n):
            with self.inside(index):
                devices.append(open_tun("far"))
            here = self.host(index)
            others = [self.host(other) for other in range(self.n) if other != index]
            routes = [f"route add {there} dev far src {here}" for there in others]
            self._ip(index, "link set far up", *routes)
        first = int(self.host(0).rpartition(".")[2])
        fork(
            lambda: forward_packets(devices, first, self.latency, self.dropped_links),
            Path(os.devnull),
        )
        for device in devices:
            os.close(device)

    @staticmethod
    def is_allowed() -> bool:
        """Return whether this machine allows creating network namespaces."""
        as_root = ["--map-root-user"] * bool(os.geteuid())
        return command_succeeds("unshare", "--net", *as_root, "ip", "link", "set", "lo", "up")

    def host(self, index: int, admin: bool = False) -> str:
        """Return a server's address, or its admin address, which partitions do not affect."""
        network = "10.78.0" if admin else "10.77.0"
        return f"{network}.{index + 2}"

    def enter(self, index: int) -> None:
        """Move the calling thread into the namespace of a server."""
        check_errno(_libc.setns(self.namespaces[index], CLONE_NEWNET))

    @contextmanager
    def inside(self, index: int) -> Iterator[None]:
        """Enter the namespace of a server temporarily; other threads are not affected."""
        self.enter(index)
        try:
            yield
        finally:
            self.enter(OUTSIDE)

    def set_links(self, links: set[tuple[int, int]], up: bool) -> None:
        """Bring directed links (source, destination) up or down."""
        commands: dict[int, list[str]] = {}
        for source, sink in links:
            hardware = _mac(sink) if up else BLACKHOLE_MAC
            command = f"neigh replace {self.host(sink)} lladdr {hardware} dev eth0"
            commands.setdefault(source, []).append(command)
            if OUTSIDE not in (source, sink):
                self.dropped_links[source * self.n + sink] = not up
        for source, own in commands.items():
            self._ip(source, *own)

    def isolate(self, index: int) -> None:
        """Partition a server from all other servers and from clients."""
        self.set_links(self.links_of(index), up=False)

    def links_of(self, index: int) -> set[tuple[int, int]]:
        """Return the links from and to a server, including those of clients."""
        return {link for link in permutations(self.namespaces, 2) if index in link}

    def _address_commands(self, index: int) -> list[str]:
        """Return the `ip` commands that assign a namespace its addresses."""
        return [
            f"link set eth0 address {_mac(index)} up",
            f"address add {self.host(index)}/24 dev eth0",
            f"address add {self.host(index, admin=True)}/24 dev eth0",
        ]

    def _ip(self, index: int, *commands: str) -> None:
        """Run `ip` commands in the namespace of a server."""
        subprocess.run(
            ["ip", "-batch", "-"],
            input="\n".join(commands),
            text=True,
            check=True,
            preexec_fn=partial(self.enter, index),
        )


def enter_private_network() -> bool:
    """Move this process to a loopback of its own, and return whether the machine allowed that."""
    enter = partial(unshare_network, os.geteuid(), os.getegid())
    with suppress(OSError, subprocess.SubprocessError):
        # A child goes first: Ubuntu grants the namespace, but not the right to set it up
        subprocess.run(["true"], preexec_fn=enter, check=True)
        enter()
        return True
    return False


def unshare_network(inner_user: int, inner_group: int) -> None:
    """Move this process into a new network namespace, whose loopback is up.

    Anyone but root needs a new user namespace too, and has the given ids there.
    """
    user = os.geteuid()
    group = os.getegid()
    if user:
        check_errno(_libc.unshare(CLONE_NEWUSER))
        write_id_maps(user, group, inner_user, inner_group)
    check_errno(_libc.unshare(CLONE_NEWNET))
    with socket.socket() as any_socket:
        ioctl(any_socket, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))


def write_id_maps(user: int, group: int, inner_user: int, inner_group: int) -> None:
    """Map this process's outer user and group ids to those in its new user namespace."""
    # The kernel accepts `gid_map` only after `setgroups` is denied
    for name, text in (
        ("setgroups", "deny"),
        ("uid_map", f"{inner_user} {user} 1"),
        ("gid_map", f"{inner_group} {group} 1"),
    ):
        Path("/proc/self", name).write_text(text)


def _mac(index: int) -> str:
    return f"02:00:00:00:00:{index + 2:02x}"


def check_errno(result: int) -> None:
    if result:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
