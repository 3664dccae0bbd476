"""Run one trial of real servers as `election-bench run` does, and keep what it would delete."""

import subprocess
import time
from collections.abc import Mapping
from contextlib import closing
from datetime import datetime
from functools import partial
from pathlib import Path

import msgspec

from bench._support.host.background_thread import repeating
from bench.services.harness.cluster_control import GroupControl
from bench.services.harness.options_and_rows import make_request, read_parameters
from bench.services.harness.trial_worker import Fixture, TrialRequest, TrialResult, run_trials
from bench.services.infra.supervisor import Supervisor
from bench.services.model import wait_until
from bench.services.workload.server_observer import Ensemble
from bench.tools.studies.cuts.cases import Control
from bench.trial.execution_record import FiredFault, StopReason
from bench.trial.scenario import Scenario

POLL_INTERVAL = 0.1  # s: ten times the usual, so that several clusters fit on two cores
SOCKETS_INTERVAL = 5.0  # s
MAX_RTO = Path("/proc/sys/net/ipv4/tcp_rto_max_ms")  # one for each network namespace


class RecordingFixture(Fixture):
    """Keep the servers' logs, their answers to all polls and the state of their sockets in `raw`."""

    def __init__(
        self, scenario: Scenario, control: Control, raw: Path, folder: Path, environment: Mapping[str, str]
    ) -> None:
        parameters = read_parameters(scenario.algorithm, scenario.parameters)
        super().__init__(scenario.algorithm, parameters, scenario.n, folder, environment)
        type(self.system).period = POLL_INTERVAL
        self.raw = raw
        self.control = control
        if control == Control.SHORT_RTO:
            assert self.switch is not None
            for index in range(scenario.n):
                with self.switch.inside(index):
                    MAX_RTO.write_text("1000")

    def inject_faults(self, control: GroupControl, request: TrialRequest) -> tuple[StopReason, list[FiredFault]]:
        servers = control.group
        assert isinstance(servers, Ensemble)
        if self.control == Control.BETTER_VOTE:
            began = control.clock
            weaken_leaders_vote(servers)
            control.deadline_ns += control.clock - began
        with repeating(partial(self.record_sockets, servers), SOCKETS_INTERVAL):
            stop, fired = super().inject_faults(control, request)
        for server in servers.all:
            (self.raw / f"server-{server.index}.log").write_bytes((server.folder / "log").read_bytes())
        (self.raw / "samples.json").write_bytes(msgspec.json.encode(sorted(servers.samples)))
        lines = [f"{wall_clock(fault.time)} {fault.what} {fault.position} {fault.links}\n" for fault in fired]
        (self.raw / "faults.log").write_text("".join(lines))
        return stop, fired

    def record_sockets(self, servers: Ensemble) -> None:
        """Append the connections between the servers, with their retransmission timers."""
        with (self.raw / "sockets.log").open("a") as log:
            print(wall_clock(time.monotonic_ns()), file=log, flush=True)
            for server in servers.all:
                with server.inside():
                    subprocess.run(["ss", "-HOtino", "src", server.host], stdout=log, check=False)


def weaken_leaders_vote(servers: Ensemble) -> None:
    """Let one of the three lowest ids of five lead ZooKeeper, and make all zxids equal."""
    from kazoo.client import KazooClient

    highest = {3, 4}
    for who in highest:
        servers.crash(who)
    assert wait_until(lambda: bool(servers.poll_leaders() - highest), servers.system.patience)
    for who in highest:
        servers.recover(who)
    servers.wait_for_leader()
    # Opening and closing a session are transactions
    client = KazooClient(servers.url)
    client.start()
    client.stop()
    client.close()


def wall_clock(monotonic_ns: int) -> str:
    """Format a time as the servers' logs do."""
    ago = (time.monotonic_ns() - monotonic_ns) / 1e9
    return datetime.fromtimestamp(time.time() - ago).time().isoformat("milliseconds")


def run_servers(scenario: Scenario, control: Control, raw: Path) -> TrialResult:
    """Run a trial on new servers in new namespaces."""
    raw.mkdir(parents=True, exist_ok=True)
    with closing(Supervisor(partial(run_trials, partial(RecordingFixture, scenario, control, raw)))) as worker:
        worker.pipe.send(make_request(scenario))
        result: TrialResult = worker.pipe.recv()
    (raw / "result.json").write_bytes(msgspec.json.encode(result))
    return result
