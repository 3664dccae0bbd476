"""Validate the options of `try`, and merge them with a `service.toml`."""

import math
import os
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import msgspec

from bench._support.text_files import explain_unreadable, read_text, split_list
from bench.errors import BadInputError, reading
from bench.services.probe.at_requests.parallel_runner import ProbeSettings
from bench.services.probe.failover_measurements import SkippedFault
from bench.services.probe.fault_names import (
    BASIC_FAULTS,
    FAULTS,
    REQUEST_FAULTS,
    list_named,
    name_fault,
    parse_faults,
)
from bench.services.probe.fault_sequence import NO_BACKEND, list_inapplicable
from bench.services.probe.injection_points import parse_injection_point
from bench.services.probe.judge_findings import Limits
from bench.services.workload.endpoint_variables import find_unreachable, parse_through
from bench.services.workload.program_spec import Program
from bench.services.workload.service_toml import load_service
from bench.trial.network.latency import seconds

# seconds: the shortest split brain that log lines or polling can resolve
OUTPUT_RESOLUTION = 0.2
# the same if replicas send a datagram for each operation
DATAGRAM_RESOLUTION = 0.05
DEFAULT_SEARCH_TIME = 600.0  # seconds; the search ends sooner once it has tested every point
DEEP_SEARCH_TIME = 120.0  # seconds; a longer `--for` adds less promising injection points
MIN_SEARCH_TIME = 10.0  # seconds; with a shorter `--for`, only the basic faults are injected
DEFAULT_OPTIONS = {"replicas": 3, "as_": "container", "timeout": "30s"}
# The keywords of `election_bench.try_service` that are named after a flag's other name
OTHER_NAMES = {"nodes": "replicas", "patience": "timeout", "at_most": "max_failover"}
UNREPEATED = ("command", "for_", "at", "faults")  # a command that repeats a run sets these anew


class ProbeOptions(msgspec.Struct, frozen=True):
    """The options of `try` as typed, named like the flags; None or empty where one is absent."""

    command: Sequence[str]
    replicas: int = 3
    through: str | None = None
    leads: str = ""
    stops: str = ""
    ask: str = ""
    timeout: str | None = None
    max_failover: str | None = None
    as_: str | None = None
    for_: str | None = None
    at: str | None = None
    faults: str | None = None
    max_overlap: str | None = None
    operation: str | None = None
    init: str | None = None
    after_start: str | None = None
    config: str | None = None
    prepare: str | None = None


def plan_probe(*values: Any, **keywords: Any) -> ProbeSettings:
    """Return the settings for the fields of `ProbeOptions`, which may have their other names."""
    named = {OTHER_NAMES.get(key, key): value for key, value in keywords.items()}
    return make_settings(ProbeOptions(*values, **named))


def make_settings(typed: ProbeOptions) -> ProbeSettings:
    """Validate the options, which override the keys of a `service.toml`; return the settings."""
    words, keys = read_command(typed.command)
    from_file = {key: it for key, it in keys.items() if key in ProbeOptions.__struct_fields__}
    defaults = DEFAULT_OPTIONS | from_file | {"as_": keys.get("as", DEFAULT_OPTIONS["as_"])}
    given = {key: value for key, value in msgspec.structs.asdict(typed).items() if value}
    options = msgspec.structs.replace(typed, **defaults | given)
    program = Program(
        command=words,
        leads=options.leads,
        stops=options.stops,
        ask=options.ask,
        operation=options.operation or None,
        prepare=options.prepare,
        init=options.init,
        after_start=options.after_start,
        files=keys.get("files", {}) | read_config_files(options.config),
        contained=options.as_ == "container",
        environment=dict(os.environ),
    )
    if typed.replicas < 2:
        how = "no replica can take over; use at least 2"
        raise BadInputError(f"--replicas: with {typed.replicas}, {how}")
    check_program(program)
    limits = read_limits(options, program)
    search_time = DEFAULT_SEARCH_TIME if typed.for_ is None else read_seconds("for", typed.for_)
    with reading("--at"):
        point = None if typed.at is None else parse_injection_point(typed.at)
    backends = parse_backends(options.through or "", program)
    if point is None:
        chosen, inapplicable = choose_faults(typed.faults, search_time, program, bool(backends))
    elif typed.faults is not None:
        raise BadInputError("--at: it names the only fault to inject; leave out --faults")
    elif not backends:
        raise BadInputError(f"--at: {NO_BACKEND}")
    else:
        chosen, inapplicable = [REQUEST_FAULTS], []

    repeated = []
    for key, value in given.items():
        if key not in UNREPEATED and value != defaults.get(key):
            repeated += [f"--{key.rstrip('_').replace('_', '-')}", str(value)]
    return ProbeSettings(
        program,
        options.replicas,
        backends,
        limits,
        end=math.inf,
        at=point,
        deep=typed.for_ is not None and search_time > DEEP_SEARCH_TIME,
        faults=chosen,
        named=list_named(typed.faults),
        inapplicable=inapplicable,
        search_time=search_time,
        expected_failover=keys.get("ttl", 0),
        options=repeated,
        typed_command=typed.command,
    )


def read_command(command: Sequence[str]) -> tuple[Sequence[str], Mapping[str, Any]]:
    """Return the command of a replica, and the keys of the `service.toml` that it came from."""
    if not command:
        raise BadInputError("COMMAND: it is empty; write for example python worker.py")
    if not command[0].endswith(".toml"):
        return command, {}
    if len(command) > 1:
        raise BadInputError(f"COMMAND: {command[1]!r} follows the file; write options before it")
    with reading("COMMAND"):
        service = load_service(command[0])
    if service.misses:
        raise BadInputError(f"COMMAND: {command[0]}: {service.misses}")
    return service.program.command, service.keys


def read_config_files(paths: str | None) -> dict[str, str]:
    """Return the name and the text of each file of `--config`."""
    files = {}
    for path in map(Path, split_list(paths) if paths else []):
        if path.name in files:
            raise BadInputError(f"--config: two files are named {path.name!r}; rename one")
        try:
            with reading(f"--config: {str(path)!r}"):
                files[path.name] = read_text(path)
        except OSError as error:
            raise BadInputError(f"--config: {explain_unreadable(path, error)}") from None
    return files


def read_limits(options: ProbeOptions, program: Program) -> Limits:
    """Parse the thresholds for the verdict."""
    failover = options.max_failover
    return Limits(
        patience=read_seconds("timeout", options.timeout or ""),
        leaderless=read_seconds("max-failover", failover) if failover else math.inf,
        resolution=DATAGRAM_RESOLUTION if program.sends_datagrams else OUTPUT_RESOLUTION,
        overlap=read_seconds("max-overlap", options.max_overlap) if options.max_overlap else None,
    )


def choose_faults(
    text: str | None, search_time: float, program: Program, has_backend: bool
) -> tuple[list[str], list[SkippedFault]]:
    """Return the faults to inject, and the chosen ones whose omission the user must know of."""
    chosen: Sequence[str] = BASIC_FAULTS if search_time < MIN_SEARCH_TIME else [*FAULTS]
    if text is not None:
        with reading("--faults"):
            chosen = parse_faults(text)
    skipped = [it for it in list_inapplicable(program, has_backend) if it.fault in chosen]
    possible = [fault for fault in chosen if fault not in {it.fault for it in skipped}]
    if not possible:
        first = skipped[0]
        raise BadInputError(f"--faults: {name_fault(first.fault)} does not apply: {first.reason}")
    if text is None and (has_backend or program.needs_addresses):
        skipped = []  # those faults exist only for the other kind of program
    return possible, skipped


def check_program(program: Program) -> None:
    """Reject a program whose description is invalid, or that cannot run here."""
    if problem := program.validation_error():
        key, _, reason = problem.partition(": ")
        option = "COMMAND" if key == "command" else f"--{key.replace('_', '-')}"
        raise BadInputError(f"{option}: {reason}")
    if refusal := program.skip_reason():
        raise BadInputError(f"COMMAND: {refusal}")


def parse_backends(through: str, program: Program) -> dict[str, str]:
    """Map each variable of `--through` to the backend to start, or to an empty string."""
    with reading("--through"):
        backends = parse_through(through)
    reason = find_unreachable(backends, program.environment)
    if reason:
        raise BadInputError(f"--through: {reason}")
    return backends


def read_seconds(option: str, text: str) -> float:
    """Parse the duration that an option gives, in seconds."""
    with reading(f"--{option}"):
        return seconds(text)
