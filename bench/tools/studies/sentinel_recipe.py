"""Run `recipes/redis_leader.py` with Sentinel in trials; each server and sentinel gets its own proxy port."""

import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from bench.services.adapters.servers.redis_sentinel import RedisSentinel
from bench.services.infra.process_groups import Servers
from bench.services.model import Server
from bench.services.workload.example_program_recipe import example_program
from bench.services.workload.program_replicas import Replicas
from bench.services.workload.service_toml import Service

LAUNCHER = str(Path(__file__).with_name("sentinel_launcher.py"))


class FastSentinel(RedisSentinel):
    """Sentinel with a short `down-after-milliseconds`, and replicas that follow a new primary at once."""

    def __init__(self, parameters: Mapping[str, Any]) -> None:
        super().__init__({**parameters, "down_after": 5.0})

    def prepare(self, server: Server) -> None:
        super().prepare(server)
        # As before Redis 7, whose delay of 5 s before a full sync hides any shorter split brain
        with (server.folder / "redis.conf").open("a") as config:
            config.write("\nrepl-diskless-sync no")


class SentinelLeader(Service):
    """The lock expires 3 s after the last renewal that a replica of Redis has received."""

    packages = ("redis",)
    through = {f"{kind}_{index}": "" for kind in ("REDIS", "SENTINEL") for index in range(3)}
    program = example_program("redis_leader.py", sys.executable, LAUNCHER)

    @classmethod
    def start(
        cls, n: int, servers: Servers | None, environment: Mapping[str, str], folder: Path, contained: bool = False
    ) -> Replicas:
        assert servers is not None
        own = {"REDIS_PORTS": " ".join(str(server.ports[0]) for server in servers.all)}
        for server in servers.all:
            own[f"REDIS_{server.index}"] = f"{server.host}:{server.ports[0]}"
            own[f"SENTINEL_{server.index}"] = f"{server.host}:{server.ports[1]}"
        return super().start(n, servers, {**environment, **own, **servers.system.credentials}, folder, contained)

    @classmethod
    def skip_reason(cls) -> str | None:
        """Return None: `start` sets the variables that a `Service` requires."""
        return None


class WithoutWait(SentinelLeader):
    """The control: it shows that a fault causes the split brain that a new leader's wait should prevent."""

    program = example_program("redis_leader.py", sys.executable, LAUNCHER, "--no-wait")


# `Service` derives it from `through`, which cannot name this backend
SentinelLeader.service = WithoutWait.service = FastSentinel
