"""Real systems among the options, trials and rows of a run."""

import csv
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import msgspec
import pytest

import bench.services as services
from bench.engines.base.interface import Job, Settings
from bench.errors import BadInputError, ElectionBenchWarning
from bench.runs.options.profiles import read_profile
from bench.runs.options.settings import make_settings
from bench.runs.options.stored_settings import options_of
from bench.runs.plan.trial_numbering import Schedule
from bench.services.catalogue import RECIPES, SYSTEMS
from bench.services.harness.options_and_rows import (
    lease_duration,
    make_request,
    make_system_scenario,
    read_parameters,
    skip_reason,
)
from bench.services.harness.resolve_adapter import load_adapter
from bench.services.harness.systems_engine import SystemsEngine
from bench.services.harness.trial_worker import TrialResult, failed_result
from bench.services.infra.netns import VirtualNetwork
from bench.trial.row import MACHINE_STALLED
from bench.trial.scenario import Scenario
from tests.helpers.commands import run_command
from tests.helpers.needs import need_system
from tests.helpers.nightly import parametrize

OWN = '''"""The first contender leads without asking."""

import time

from bench.services.model import Recipe
from bench.services.adapters.servers.redis import Redis


class MyLock(Recipe):
    service = Redis

    def contend(self) -> None:
        if self.me == 0:
            self.lead()
        time.sleep(60)
'''


def settle(algorithms: str, faults: str, **more: str) -> Settings:
    return make_settings({"algorithms": algorithms, "nodes": "3", "faults": faults, "trials": "2", **more}, "")


def test_algorithms_and_real_systems_share_a_run_and_each_has_what_it_can_take() -> None:
    settings = settle(
        "ring,etcd-lease,raft", "leader-crash,pause:leader,leader-leave,loss:0.1", param="etcd-lease.ttl=5"
    )
    told, noticed, real = settings.grids
    assert (told.algorithms, told.faults, told.detector) == (("ring", "raft"), ("leader-crash", "loss:0.1"), "perfect")
    assert (noticed.faults, noticed.detector) == (("pause:leader,for=600ms",), "heartbeat")
    assert (real.engine, real.faults) == ("systems", ("leader-crash", "pause:leader,for=10s", "leader-leave"))
    assert make_settings(options_of(settings), "") == settings
    planned = Schedule(settings, {})
    assert [one.trial for one in planned] == list(range(2 * (2 * 2 + 2 + 3)))
    assert {one.engine for one in list(planned)[-6:]} == {"systems"}


def test_a_leader_stays_cut_off_for_as_long_as_it_may_go_on_to_lead() -> None:
    """PySyncObj's `leaderFallbackTimeout` is 30 s."""
    assert settle("pysyncobj", "partition:leader-alone").faults == ("partition:leader-alone,for=36s",)
    assert settle("etcd", "partition:leader-alone").faults == ("partition:leader-alone,for=4s",)


@parametrize("profile", ["systems"], nightly=["systems-full"])
def test_a_profile_of_many_grids_reads_the_same_from_its_manifest(profile: str) -> None:
    settings = make_settings(read_profile(profile), profile)
    assert make_settings(options_of(settings), profile) == settings


def test_what_a_client_library_says_to_its_settings_comes_before_the_run(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("bench.services.harness.options_and_rows.missing_dependencies", lambda adapter: {})
    monkeypatch.setattr(
        "bench.services.adapters.recipes.redis_lock.RedisLock.check",
        lambda lock: sys.exit(f"poll {lock.poll:g} is odd"),
    )
    with pytest.raises(BadInputError, match=r"^--param: redis-lock: its client library refuses this: poll 7 is odd$"):
        settle("redis-lock", "none", param="redis-lock.poll=7")


@pytest.mark.parametrize(
    ("algorithms", "faults", "more", "says"),
    [
        ("ring", "leader-leave", {}, "--faults: leader-leave applies to recipes and systems only"),
        ("etcd", "service-crash", {}, "--faults: service-crash applies to recipes only"),
        ("etcd", "pause:3", {}, "3 is not a live position among 3 nodes, 0 to 2"),
        ("etcd", "strike:cut,at=1s,node=3", {}, "3 is not a live position"),
        ("etcd", "cut:leader-f3", {}, "these links need at least 4 live nodes, not 3"),
        ("etcd", "cut:howard-abraham-2", {"nodes": "5,7"}, "needs exactly 5 live nodes, not 7"),
        ("etcd", "cut:0/1/2", {}, "these are all 3 live nodes"),
        ("etcd", "cut:0-1,for=501s,flap=1s", {}, "links can flap at most 500 times"),
        ("etcd", "cut:0-1,for=1s,flap=10ms", {}, "real links cannot flap that fast"),
        ("keepalived", "cut:leader-f1", {}, "a cut can only isolate one server"),
        ("etcd-lease", "cut:leader-f1", {}, "applies to algorithms and systems only"),
        ("etcd", "leader-crash", {"nodes": "2"}, "at n = 2 would leave no node to take over"),
        ("etcd-lease", "loss:0.1", {}, "--faults: loss:0.1 applies to algorithms only"),
        ("etcd-lease", "partition:halves", {}, "replicas do not talk to each other; write partition:leader-alone"),
        ("etcd-lease", "pause:3", {}, "3 is not a live position among 3 nodes, 0 to 2"),
        ("etcd-lease", "none", {"param": "etcd-lease.ttl=never"}, "--param: etcd-lease: ttl cannot be 'never'"),
        (
            "etcd",
            "none",
            {"param": "etc.heartbeat=50"},
            "'etc.heartbeat=50' is for 'etc', which is not among --algorithms",
        ),
        ("etcd-lease", "none", {"param": "etcd-lease.colour=red"}, "--param: etcd-lease: no parameter 'colour'"),
        ("etcd-leese", "none", {}, "did you mean 'etcd-lease'?"),
    ],
)
def test_what_real_systems_cannot_do_is_refused(algorithms: str, faults: str, more: dict[str, str], says: str) -> None:
    with pytest.raises(BadInputError) as refused:
        settle(algorithms, faults, **more)
    assert says in str(refused.value)


def test_every_cut_of_servers_lasts_a_multiple_of_their_timeout() -> None:
    faults = [planned.scenario.fault for planned in Schedule(settle("etcd", "cut:every"), {})]
    assert "cut:f1-f2,for=40s" in faults


def test_the_own_settings_of_a_library_replace_the_defaults_and_give_way_to_what_is_given() -> None:
    assert read_parameters("kubernetes-lease", {"defaults": "yes"})["ttl"] == 17
    assert read_parameters("redis-lock", {"defaults": "yes", "ttl": "4"}) | {"poll": 0} == {
        "ttl": 4,
        "defaults": "yes",
        "retries": 10,
        "timeout": 5,
        "poll": 0,
        "deadline": "no",
    }


def test_real_systems_run_repetition_by_repetition(monkeypatch: pytest.MonkeyPatch) -> None:
    begun = list[int]()

    def note(scenarios: list[Scenario], lane: object) -> Iterator[tuple[int, TrialResult]]:
        begun.extend(scenario.seed for scenario in scenarios)
        return iter(())

    monkeypatch.setattr("bench.services.harness.systems_engine.run_concurrently", note)
    planned = Schedule(settle("redis-lock", "none,leader-crash"), {})
    assert list(SystemsEngine().run(Job("", frozenset()), planned)) == []
    first, second = (planned[rep].scenario.seed for rep in (0, 1))
    assert begun == [first, first, second, second]


def test_a_trial_that_the_machine_disturbed_runs_again(monkeypatch: pytest.MonkeyPatch) -> None:
    asked = list[int]()

    def disturb(scenarios: list[Scenario], lane: object) -> Iterator[tuple[int, TrialResult]]:
        """The machine stands still during every second trial of a round, and for ever during the last one."""
        asked.append(len(scenarios))
        for place in range(len(scenarios)):
            still = place % 2 == 1 or len(scenarios) == 1
            yield (
                place,
                msgspec.structs.replace(
                    failed_result(f"{MACHINE_STALLED} for 2.0 s" * still), stop="settled", leaders={0}
                ),
            )

    monkeypatch.setattr("bench.services.harness.systems_engine.run_concurrently", disturb)
    planned = Schedule(settle("redis-lock", "none", trials="4"), {})
    rows = [row for row, _, _ in SystemsEngine().run(Job("", frozenset()), planned)]
    assert (asked, sorted(row.trial for row in rows)) == ([4, 2, 1], [0, 1, 2, 3])
    assert [row.invalid_reason for row in rows if row.invalid_reason] == ["this machine stood still for 2.0 s"]


@pytest.mark.parametrize(
    ("name", "fault"), [("redis-sentinel", "leader-crash"), ("redis-sentinel-lock", "service-crash")]
)
def test_a_trial_waits_until_sentinels_that_voted_for_themselves_vote_again(name: str, fault: str) -> None:
    """Two that are 50 ms apart mostly do, and then rest for six minutes: that was reported as never."""
    assert make_system_scenario(name, {}, 3, fault, 1, 0).horizon > 360


@pytest.mark.parametrize("fault", ["service-split", "delay:50ms+leader-crash"])
def test_the_only_server_of_a_lock_has_none_to_be_apart_from(fault: str) -> None:
    assert not services.supports_faults("redis-lock", fault)
    assert services.supports_faults("etcd-lease", fault)


def test_where_namespaces_are_forbidden_a_line_says_how_to_allow_them(monkeypatch: pytest.MonkeyPatch) -> None:
    need_system("etcd")
    monkeypatch.setattr(VirtualNetwork, "is_allowed", lambda: False)
    planned = Schedule(settle("etcd", "leader-crash,partition:halves", trials="1"), {})
    crash, partition = (skip_reason(one.scenario) for one in planned)
    assert crash is None
    assert partition.startswith("partition:halves,for=4s for etcd: this machine forbids namespaces")


@pytest.mark.parametrize("name", SYSTEMS)
def test_a_system_knows_how_long_a_silent_leader_is_tolerated(name: str) -> None:
    adapter = load_adapter(name)
    assert adapter.__doc__, "the report asks why its times are what they are"
    assert 1 < lease_duration(name, {}) <= 30


@pytest.mark.parametrize("name", RECIPES)
def test_strikes_at_a_recipe_fall_over_a_whole_time_to_live(name: str) -> None:
    adapter = load_adapter(name)
    assert adapter.__doc__, "the report asks why its times are what they are"
    settings = make_settings({"algorithms": name, "nodes": "3", "faults": "leader-crash", "trials": "40"}, "")
    moments = [make_request(planned.scenario).plan.injections[0].at for planned in Schedule(settings, {})]
    assert 0 < min(moments) / adapter.ttl < 1 / 6
    assert 5 / 6 < max(moments) / adapter.ttl < 1


def run(*words: str, **environment: str) -> "subprocess.CompletedProcess[str]":
    return run_command(
        "election-bench", "run", "-n", "2", "-f", "none", "-t", "1", "--no-report", *words, environment=environment
    )


def test_a_system_that_is_not_installed_is_skipped_with_one_line(tmp_path: Path) -> None:
    done = run("-a", "etcd-lease,chang_roberts", "-o", str(tmp_path / "run"), PATH=str(tmp_path))
    skipped = [line for line in done.stderr.splitlines() if "etcd-lease" in line]
    assert done.returncode == 0, done.stderr
    assert len(skipped) == 1
    assert skipped[0].startswith("SKIPPED etcd-lease: etcd")
    assert "apt install etcd-server" in skipped[0]
    with (tmp_path / "run" / "trials.csv").open() as file:
        assert [row["algorithm"] for row in csv.DictReader(file)] == ["chang_roberts"]


@pytest.mark.nightly
def test_a_recipe_of_the_users_own_runs_by_its_file(tmp_path: Path) -> None:
    need_system("redis-lock")
    (tmp_path / "mylock.py").write_text(OWN)
    done = run("-a", f"{tmp_path}/mylock.py:MyLock", "-o", str(tmp_path / "run"))
    assert done.returncode == 0, done.stderr
    with (tmp_path / "run" / "trials.csv").open() as file:
        (row,) = csv.DictReader(file)
    assert (row["engine"], row["verdict"], row["leader"], row["error"]) == ("systems", "elected", "1", "")


@pytest.mark.parametrize(
    ("name", "fault"), [("keepalived", "partition:one-way"), ("etcd-lease", "strike:halves,at=1s")]
)
def test_a_partition_that_can_only_isolate_the_leader_runs_and_says_so(name, fault):
    with pytest.warns(ElectionBenchWarning, match="the same as partition:leader-alone"):
        assert settle(name, fault).faults[0].startswith(fault)
