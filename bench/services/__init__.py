"""Real systems such as etcd, and programs that elect a leader through them.

Other parts of the suite use the functions below and nothing else. Each loads what it needs only
when it is called, because most runs have no real system.
"""

import re
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from bench._support.host.platforms import IS_LINUX, NEEDS_LINUX
from bench.errors import BadInputError

if TYPE_CHECKING:
    from bench.services.model import Recipe, System
    from bench.services.probe.result import Tried
    from bench.trial.row import SystemTrial

ENGINE = "bench.services.harness.systems_engine:SystemsEngine"
UNSUPPORTED_ENGINE = "bench.services.non_linux:Systems"  # on platforms other than Linux
STAND_IN = "stand-in"  # in the version of a backend that only imitates the real one


def list_recipes() -> list[str]:
    """Return the names of all recipes, including the example programs."""
    from bench.services.catalogue import RECIPES
    from bench.services.harness.resolve_adapter import EXAMPLE_PROGRAMS

    return [*RECIPES, *EXAMPLE_PROGRAMS]


def list_systems() -> list[str]:
    """Return the names of all systems whose servers elect a leader among themselves."""
    from bench.services.catalogue import SYSTEMS

    return [*SYSTEMS]


def get_adapter(name: str) -> "type[System] | type[Recipe] | None":
    """Return the built-in adapter of that name, or None; a user's code is never loaded."""
    from bench.services.harness.resolve_adapter import resolve_adapter

    is_ours = name in list_recipes() or name in list_systems()
    return resolve_adapter(name) if is_ours else None


def supports_faults(name: str, faults: str) -> bool:
    """Return whether `faults` apply to an adapter; true for one that is not built in."""
    from bench.services.model import Recipe
    from bench.trial.faults.spec import read_fault

    adapter = get_adapter(name)
    if adapter is None:
        return True
    names = [fault.partition(":")[0] for fault in faults.split("+")]
    if issubclass(adapter, Recipe):
        return not any(map(adapter.unsupported_reason, names))
    return all("systems" in fault.form.applies_to for fault in read_fault(faults).parts)


def missing_effect(row: "SystemTrial") -> str | None:
    """Return which effect a trial's fault lacked, or None; a user's code is never loaded."""
    from bench.services.harness import effects

    min_duration = row.min_fault_s or 0
    # Older rows lack that column
    if not min_duration and re.search("service|starve", row.fault) and get_adapter(row.algorithm):
        from bench.services.harness.options_and_rows import min_fault_duration

        texts = dict(re.findall(r"(\w+)=([^,]*)", row.parameters))
        with suppress(ValueError):  # a setting of another release
            min_duration = min_fault_duration(row.algorithm, texts, row.fault)
    return effects.missing_effect(row, min_duration)


def missing_dependencies(name: str) -> dict[str, str]:
    """Map each missing dependency of a system to the command that installs it."""
    from bench.services import catalogue
    from bench.services.harness.resolve_adapter import load_adapter

    return catalogue.missing_dependencies(load_adapter(name))


def require_linux() -> None:
    """Refuse any other system, where the probe cannot even be imported."""
    if not IS_LINUX:
        raise BadInputError(NEEDS_LINUX)


def try_service(**options: Any) -> int:
    """Probe a program with the options of `election-bench try`, and return the exit code."""
    require_linux()
    from bench.services.probe import main

    return main.try_service(**options)


def probe_program(**options: Any) -> "Tried":
    """Probe a program like `try_service`, and return the full result."""
    require_linux()
    from bench.services.probe import main, result

    report = main.probe_and_report(**options)
    if report.is_interrupted:
        raise KeyboardInterrupt
    return result.make_result(report)


def missing_program(name: str) -> str | None:
    """Return the missing file that a `service.toml` names, or None."""
    if not name.endswith(".toml"):
        return None
    from bench.services.workload import service_toml

    return service_toml.missing_program(name)
