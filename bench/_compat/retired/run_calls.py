"""Keep the old arguments of the functions that plan, store and end a run."""

import time
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from msgspec import convert

from algorithms.model import Position
from bench import services
from bench.commands.run import print_failures, report_early_stop
from bench.engines.base import grid_scenario, validate_grid
from bench.engines.base.interface import Engine, Job, Session, Settings
from bench.engines.base.run_on_dask import check_transferable
from bench.errors import reading
from bench.runs import fault_plans, grids, start_or_resume, stored_settings
from bench.runs import parse_options as parser
from bench.runs.engine_registry import get_engine
from bench.runs.plan.time_budget import TimeBudget
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.storage.manifest import Machine, Manifest
from bench.runs.storage.writer import Run
from bench.runs.sweep import plan_batch
from bench.trial.faults.parser import Faults, parse_fault
from bench.trial.row import Row
from bench.trial.scenario import find_algorithm

# -- options, which were text until each function parsed its own ---------------------------------


def find_owner(parameter: str) -> str:
    target, _, _ = parameter.partition("=")
    return target.rpartition(".")[0]


def group_names(
    names: Sequence[str], known: Sequence[str], preferred: Engine
) -> dict[tuple[Engine, str], list[str]]:
    return grids.group_names(names, preferred)


def collect_parameters(words: list[str], algorithms: tuple[str, ...]) -> dict[str, dict[str, str]]:
    classes = {name: services.get_adapter(name) or find_algorithm(name) for name in algorithms}
    return parser.collect_parameters(words, classes)


def make_grids(options: Mapping[str, Any], profile: str, chosen: bool) -> list[Settings]:
    return grids.build_grids(parser.parse_options(options), profile, chosen)


def read_faults(options: Mapping[str, Any], engine: str) -> list[Faults]:
    return read_faults_and_latency(options, get_engine(engine).takes_latency)


def read_faults_and_latency(options: Mapping[str, Any], takes_latency: bool) -> list[Faults]:
    given = {name: options[name] for name in ("faults", "loss") if options.get(name)}
    plans = fault_plans.read_faults(parser.parse_options(given))
    if takes_latency or not options.get("latency"):
        return plans
    delay = parse_fault(f"delay:{options['latency']}")
    return [(*(it for it in plan if it.name not in ("none", "delay")), delay) for plan in plans]


def check_understood(options: Mapping[str, Any], name: str, engines: Iterable[Engine]) -> None:
    given = {option: value for option, value in options.items() if value}
    grids.check_supported(parser.parse_options(given), name, engines)


def read_common(
    options: Mapping[str, Any], plans: Sequence[Faults], profile: str
) -> dict[str, Any]:
    usual = {"trials": 20, "seed": 1, "horizon": "auto"}
    fields = get_engine("systems").read_fields(parser.parse_options(options), plans, profile)
    fields.pop("project", None)
    return usual | fields


def read_time(options: Mapping[str, Any], option: str) -> str:
    with reading(f"--{option}"):
        return parser.parse_time(options.get(option, "auto"))


def check_settings(settings: Settings, initiators_given: bool) -> None:
    validate_grid.check_settings(settings)


def check_places(algorithms: Iterable[str], own: Iterable[str]) -> None:
    """Refuse what workers cannot get. They now get the `own` files from any directory."""
    check_transferable(algorithms)


def name_initiators(
    settings: Settings, algorithm: str, n: int, seed: int, implied: Sequence[Position] | None
) -> str:
    starts = sorted(set(implied or ()) - set(settings.dead))
    if settings.initiators == "all" and starts:
        return ",".join(map(str, starts))
    return grid_scenario.name_initiators(settings, algorithm, n, seed)


# -- the manifest, which was a dict --------------------------------------------------------------


def make_manifest(settings: Settings, folder: Path, command: str) -> dict[str, Any]:
    created = time.strftime("%Y-%m-%dT%H:%M:%S%z")
    manifest = Manifest(
        run=folder.name, created=created, command=command, settings=settings, finished=False
    )
    return manifest.as_stored()


def settings_of(manifest: Mapping[str, Any], named: str) -> Settings:
    return stored_settings.settings_of(Manifest.parse(dict(manifest)), named)


def tell_changes(manifest: Mapping[str, Any], algorithm: str) -> Iterator[str]:
    return start_or_resume.describe_source_changes(Manifest.parse(dict(manifest)), algorithm)


def find_host(known: Mapping[str, Any]) -> str:
    return start_or_resume.stable_host_name(convert(known, Machine))


# -- the sweep -----------------------------------------------------------------------------------


class Share(NamedTuple):
    """The trials of a run that one engine runs."""

    session: Session
    planned: Schedule
    job: Job


def plan_share(
    run: Run, settings: Settings, engine: Engine, session: Session, patience: TimeBudget | None
) -> Share:
    planned, traced = plan_batch(run, settings, engine, session, patience)
    return Share(session, planned, Job(run.folder.name, traced))


def tell_broken(run: Run, settings: Settings, broken: Sequence[Row]) -> None:
    print_failures(run, broken)


def tell_stop(run: Run, settings: Settings, end: BaseException, patience: TimeBudget | None) -> int:
    return report_early_stop(run, end, patience)
