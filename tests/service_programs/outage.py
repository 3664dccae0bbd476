"""What the copies of a program do while a network or a machine fails.

    python outage.py parted|power SERVICE VARIABLE COMMAND...

parted: the server of the leader is cut off from all others, together with the leader. Prints when the next copy began
to lead, and when the first one had ended, in seconds after that.

power: the machine of the only server loses power, and is back after a while. Prints when a copy led again after that.
"""

import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from bench._support.host.fork import die_with_parent
from bench.services.catalogue import get_backend
from bench.services.harness.trial_worker import scrub_environment
from bench.services.infra.netns import OUTSIDE, VirtualNetwork
from bench.services.infra.process_groups import Servers
from bench.services.model import wait_until

# seconds without power. The kernel of a client repeats what had no answer after 25 s, and then after 51 s
DOWN = 27

outage, service, variable, *command = sys.argv[1:]
scrub_environment()
system = get_backend(service)({})
count = 1 if outage == "power" else 3
folder = Path(tempfile.mkdtemp())
folder.chmod(0o711)  # servers may run under another account
switch = VirtualNetwork(count)
servers = Servers(system, count, folder, switch)
for one in servers.all:
    one.admin = one.host  # PostgreSQL listens there alone
if service == "postgres":
    home = servers.all[0].folder
    assert wait_until(lambda: "ready to accept" in (home / "log").read_text(), 60)
    with (home / "data" / "pg_hba.conf").open("a") as rules:
        rules.write("host all all 0.0.0.0/0 scram-sha-256\n")
    os.kill(servers.pids[0], signal.SIGHUP)


def start(server: int, place: int) -> subprocess.Popen[str]:
    """Start a copy that knows one server, in the network of that server or outside."""
    there = servers.all[server]
    address = system.url.format(f"{there.host}:{there.ports[0]}")
    parent = os.getpid()

    def become() -> None:
        switch.enter(place)
        die_with_parent(parent)

    return subprocess.Popen(
        command,
        env=os.environ | {variable: address, "PYTHONUNBUFFERED": "1"},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        preexec_fn=become,
    )


def wait_for_leader(copy: subprocess.Popen[str]) -> None:
    assert copy.stdout is not None
    for line in copy.stdout:
        if "became leader" in line:
            return
    raise SystemExit(f"a copy ended with {copy.wait()} and never led")


def part() -> None:
    follower = next(server.index for server in servers.all if not system.view(server).leads)
    first = start(follower, follower)
    wait_for_leader(first)
    second = start((follower + 1) % count, OUTSIDE)
    time.sleep(3)
    cut = time.monotonic()
    switch.isolate(follower)
    wait_for_leader(second)
    taken = time.monotonic() - cut
    had_ended = first.poll() is not None
    first.wait(60)
    until = "had ended" if had_ended else f"led until {time.monotonic() - cut:.1f} s"
    print(f"the next one led from {taken:.1f} s on, the first one {until}")


def fail() -> None:
    wait_for_leader(start(0, OUTSIDE))
    second = start(0, OUTSIDE)
    time.sleep(3)
    switch.isolate(0)
    servers.crash(0)
    time.sleep(DOWN)
    switch.heal()
    servers.start(0)
    servers.wait_for_leader()
    back = time.monotonic()
    wait_for_leader(second)
    print(f"led again after {time.monotonic() - back:.1f} s")


try:
    servers.wait_for_leader()
    {"parted": part, "power": fail}[outage]()
finally:
    servers.close()
    shutil.rmtree(folder)
