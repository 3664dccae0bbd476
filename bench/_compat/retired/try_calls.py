"""Keep the old arguments of the functions of `try`, and of the harness for real systems."""

from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any

from bench.services.harness.trial_worker import Fixture, run_trials
from bench.services.infra.supervisor import run_supervisor
from bench.services.probe import fault_names, main, outputs
from bench.services.probe.at_requests.parallel_runner import OUT_OF_TIME, PointResult, ProbeSettings
from bench.services.probe.at_requests.summary import format_longer_search
from bench.services.probe.failover_measurements import FaultFinding, SkippedFault
from bench.services.probe.fault_sequence import list_inapplicable
from bench.services.probe.judge_findings import Limits
from bench.services.workload.endpoint_variables import Endpoint, make_endpoint
from bench.services.workload.program_replicas import Replicas


def try_service(  # noqa: PLR0913
    command: tuple[str, ...],
    nodes: int,
    through: str | None,
    leads: str,
    stops: str,
    ask: str,
    patience: str,
    at_most: str | None,
    junit: str | None,
    markdown: str | None,
) -> int:
    program = {"command": command, "through": through, "leads": leads, "stops": stops, "ask": ask}
    limits = {"replicas": nodes, "timeout": patience, "max_failover": at_most}
    return main.try_service(junit, markdown, None, None, **program, **limits)


def tell_row(finding: FaultFinding, limits: Limits) -> None:
    main.print_cells(outputs.list_cells(finding, limits.resolution, has_terms=False))


def tell_longer(
    trial: ProbeSettings, strikes: Sequence[PointResult], before: float, took: float
) -> list[str]:
    tried = max(1, sum(it.skip_reason != OUT_OF_TIME for it in strikes))
    # Today's function extrapolates all the time that it gets, and `before` is spent only once
    share = tried / max(1, len(strikes))
    return format_longer_search(trial, strikes, took + before * share)


def list_impossible(copies: Replicas, has_service: bool) -> list[SkippedFault]:
    skipped = list_inapplicable(copies.program, has_service)
    return [it for it in skipped if it.fault in (fault_names.CUT, fault_names.RESTART)]


def make_way(name: str, value: str, folder: Path) -> Endpoint:
    return make_endpoint(name, {name: value}, folder)


def serve(  # noqa: PLR0913
    pipe: Connection, parent: int, name: str, parameters: dict[str, Any], spaces: int, folder: Path
) -> None:
    with suppress(FileNotFoundError):
        folder.rmdir()  # the supervisor creates it
    open_fixture = partial(Fixture, name, parameters, spaces)
    run_supervisor(pipe, parent, folder, partial(run_trials, open_fixture))
