"""Run a program as PID 1 of new namespaces, as Docker and Kubernetes do.

Linux drops every signal that PID 1 does not handle, including SIGALRM and SIGTERM. When PID 1
exits, all other processes of its container are killed.
"""

import ctypes
import os
import subprocess
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory, mkdtemp
from typing import Any

from bench._support.host.fork import die_with_parent
from bench.services.infra.netns import CLONE_NEWUSER, check_errno, write_id_maps
from bench.services.infra.process_groups import spawn

CLONE_PARENT = 0x8000
CLONE_NEWNS = 0x20000  # mount namespace
CLONE_NEWUTS = 0x4000000  # host name
CLONE_NEWPID = 0x20000000
SYS_CLONE3 = 435  # the same on every architecture
MS_BIND = 0x1000
MS_REC = 0x4000
MS_PRIVATE = 0x40000
HOSTS = Path("/etc/hosts")
RUN = Path("/var/run")
SERVICE_ACCOUNT = "secrets/kubernetes.io/serviceaccount"  # where a pod has it, below `RUN`
OUTER_PARENT = 0  # the PID of a parent outside the namespace

# PyDLL keeps the GIL, which a cloned process could not reacquire
_libc = ctypes.PyDLL(None, use_errno=True)


def spawn_as_init(  # noqa: PLR0913 (what makes a container)
    command: Sequence[str],
    name: str,
    folder: Path,
    before: Callable[[], None],
    aliases: Mapping[str, str] = {},
    account: str | None = None,
    **options: Any,
) -> int:
    """Start a program like `spawn`, but as PID 1; return its PID in the outer namespace.

    Parameters:
        name: its host name. Many programs identify themselves by host name and PID, and the PID
            is 1 in every container.
        folder: where to put the hosts file that resolves this name.
        before: runs in the new process first, outside the container.
        aliases: host names, each with the address that it has in the container.
        account: the directory that it sees as its Kubernetes service account.
    """
    hosts = folder / f"hosts-{name}"
    known = HOSTS.read_text(errors="replace") if HOSTS.exists() else ""
    first = "".join(f"{address} {alias}\n" for alias, address in aliases.items())
    hosts.write_text(f"{first}{known}\n127.0.0.1 {name}\n")
    hosts.chmod(0o644)
    run = mirror_run(folder, account) if account else None
    source, sink = os.pipe()

    def enter() -> None:
        before()
        if os.geteuid():
            user = os.geteuid()
            group = os.getegid()
            check_errno(_libc.unshare(CLONE_NEWUSER))
            write_id_maps(user, group, user, group)
        check_errno(_libc.unshare(CLONE_NEWPID | CLONE_NEWNS | CLONE_NEWUTS))
        # Only a new process enters the PID namespace, so this one reports the child's PID and exits
        pid = fork_sibling()
        if pid:
            os.write(sink, str(pid).encode())
            os._exit(0)
        os.setsid()
        die_with_parent(OUTER_PARENT)
        check_errno(_libc.sethostname(name.encode(), len(name)))
        mount("none", "/", "", MS_REC | MS_PRIVATE)  # keeps the following mounts from propagating
        mount("proc", "/proc", "proc")
        if known:
            mount(str(hosts), str(HOSTS), "", MS_BIND)
        if run is not None:
            mount(str(RUN), str(run / ".host"), "", MS_BIND | MS_REC)
            mount(str(run), str(RUN), "", MS_BIND | MS_REC)

    try:
        helper = spawn(command, preexec_fn=enter, **options)
        os.waitpid(helper, 0)
    finally:
        os.close(sink)
        with open(source) as file:
            reply = file.read()
    return int(reply)


def mirror_run(folder: Path, account: str) -> Path:
    """Return a directory to mount over `RUN`, which adds a service account to what is there.

    The other entries are links into `.host`, where the container mounts the original.
    """
    run = Path(mkdtemp(prefix="run-", dir=folder))
    run.chmod(0o755)
    (run / ".host").mkdir()
    (run / SERVICE_ACCOUNT).parent.mkdir(parents=True)
    (run / SERVICE_ACCOUNT).symlink_to(account)
    for name in {*os.listdir(RUN)} - {*os.listdir(run)}:
        (run / name).symlink_to(f".host/{name}")
    return run


def fork_sibling() -> int:
    """Fork with CLONE_PARENT, so that our parent can wait for the new process.

    The C library has no wrapper for this.
    """
    words = (ctypes.c_uint64 * 8)(CLONE_PARENT)
    pid: int = _libc.syscall(SYS_CLONE3, words, ctypes.sizeof(words))
    check_errno(min(pid, 0))
    return pid


def mount(source: str, target: str, kind: str, flags: int = 0) -> None:
    check_errno(_libc.mount(source.encode(), target.encode(), kind.encode(), flags, None))


def is_allowed() -> bool:
    """Return whether this machine allows starting a program as PID 1."""
    with suppress(OSError, subprocess.SubprocessError), TemporaryDirectory() as folder:
        pid = spawn_as_init(["true"], "test", Path(folder), lambda: None)
        os.waitpid(pid, 0)
        return True
    return False
