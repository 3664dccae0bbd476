"""Machine: what a container or a control group grants, not what the machine has."""

import os
import resource
from pathlib import Path

import pytest

from bench._support.host import info as machine
from bench._support.host import node_capacity
from bench._support.host.adaptive_pool import has_spare_capacity
from bench._support.host.info import count_cores, read_cgroup_limits, read_lines, read_memory
from bench._support.host.node_capacity import check_limits
from bench._support.host.other_load import OtherLoad

MB = 10**6


@pytest.fixture
def groups(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Control groups of our own making, in a folder; `own` lists those of this process."""

    def read(path: str | Path) -> list[str]:
        return read_lines(tmp_path / "own" if path == "/proc/self/cgroup" else path)

    monkeypatch.setattr(machine, "CONTROL_GROUPS", tmp_path)
    monkeypatch.setattr(machine, "read_lines", read)
    return tmp_path


def write(folder: Path, **files: object) -> None:
    """Write files; two underscores in a name stand for a point."""
    folder.mkdir(parents=True, exist_ok=True)
    for name, text in files.items():
        (folder / name.replace("__", ".")).write_text(f"{text}\n")


def test_memory_is_what_the_tightest_group_still_has_version_2(groups: Path) -> None:
    write(groups, own="0::/pod/box")
    write(groups / "pod", memory__max=300 * MB, memory__current=250 * MB)
    write(groups / "pod", memory__stat=f"anon {100 * MB}\nactive_file {40 * MB}\ninactive_file {60 * MB}")
    write(groups / "pod" / "box", memory__max="max", memory__current=20 * MB)
    assert read_cgroup_limits("memory") == [(300 * MB, 150 * MB)]
    assert read_memory() == (300 * MB, 150 * MB)
    with pytest.raises(ValueError, match=r"^200 nodes need .* MB of memory, the limit is 150; "):
        check_limits(200)


def test_memory_is_what_the_tightest_group_still_has_version_1(groups: Path) -> None:
    write(groups, own="5:cpu,cpuacct:/\n4:memory:/docker/box\n1:name=systemd:/\n0::/")
    write(groups / "memory", memory__limit_in_bytes=9223372036854771712, memory__usage_in_bytes=9 * MB)
    box = groups / "memory" / "docker" / "box"
    write(box, memory__limit_in_bytes=200 * MB, memory__usage_in_bytes=150 * MB)
    write(box, memory__stat=f"inactive_file 0\ntotal_active_file {10 * MB}\ntotal_inactive_file {20 * MB}")
    assert read_memory() == (200 * MB, 80 * MB)


def test_a_container_sees_its_own_group_as_the_root(groups: Path) -> None:
    """Version 1 without a namespace names a path that is not mounted inside."""
    write(groups, own="4:memory:/docker/0123")
    write(groups / "memory", memory__limit_in_bytes=100 * MB, memory__usage_in_bytes=MB)
    assert read_memory() == (100 * MB, 99 * MB)


@pytest.mark.parametrize(
    ("files", "cores"),
    [
        ({"cpu__max": "100000 100000"}, 1),
        ({"cpu__max": "50000 100000"}, 1),
        ({"cpu__max": "250000 100000"}, 3),
        ({"cpu__max": "max 100000"}, 16),
        ({"cpu__cfs_quota_us": 200000, "cpu__cfs_period_us": 100000}, 2),
        ({"cpu__cfs_quota_us": -1, "cpu__cfs_period_us": 100000}, 16),
        ({}, 16),
    ],
)
def test_cores_are_those_that_a_quota_grants(
    groups: Path, monkeypatch: pytest.MonkeyPatch, files: dict[str, object], cores: int
) -> None:
    monkeypatch.setattr(os, "sched_getaffinity", lambda _: set(range(16)), raising=False)
    first = "0::/box" if "cpu__max" in files else "3:cpu,cpuacct:/box"
    write(groups, own=first)
    write(groups / "box" if "cpu__max" in files else groups / "cpu" / "box", **files)
    assert count_cores() == cores


@pytest.mark.skipif(not hasattr(os, "sched_setaffinity"), reason="this system has no affinity")
def test_cores_are_those_that_this_process_may_run_on() -> None:
    allowed = os.sched_getaffinity(0)
    try:
        os.sched_setaffinity(0, {min(allowed)})
        assert count_cores() == 1
    finally:
        os.sched_setaffinity(0, allowed)


def test_processes_are_counted_by_the_tightest_group(groups: Path) -> None:
    write(groups, own="0::/box")
    write(groups / "box", pids__max=100, pids__current=40, memory__stat=f"active_file {10 * MB}\ninactive_file 0")
    assert read_cgroup_limits() == [(100, 40)]
    found = node_capacity.read_limits()
    assert found.group == (100, 40)
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    assert found.descriptors == (node_capacity.OPEN_MAX if hard == resource.RLIM_INFINITY else hard)


def test_no_fact_that_the_system_withholds_is_an_error(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse() -> None:
        raise PermissionError

    whole = machine.machine()
    for name in ("os.getloadavg", "psutil.virtual_memory", "psutil.cpu_times", "psutil.cpu_times_percent"):
        monkeypatch.setattr(name, refuse)
    assert whole.keys() - machine.machine().keys() == {"load", "memory_gb"}
    assert machine.host_and_load().keys() == {"host"}
    assert not has_spare_capacity()
    check_limits(4)
    load = OtherLoad()
    load.began -= 2
    assert load.read() is None
