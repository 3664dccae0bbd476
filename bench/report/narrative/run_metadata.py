"""Describe from the manifest what was run, on which machine, and how to repeat it."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from pathlib import Path

import pandas as pd
from msgspec.structs import replace

import bench.services as services
from bench._support.shell_commands import format_command
from bench.engines.base.interface import Settings
from bench.report.data.grouping import (
    CELL_COLUMNS,
    depends_on_delta,
    depends_on_load,
    mark_every_cut,
    mark_virtual,
    read_schedule,
)
from bench.report.data.results import Results
from bench.report.narrative.hosts_network import format_busy_hosts, list_host_facts
from bench.runs.storage.python_call import UNKNOWN_CALL
from bench.runs.storage.rerun_commands import format_again
from bench.trial.failure_detector import Detector
from bench.trial.format_names_and_units import (
    ENGINE_LABELS,
    algorithm_label,
    fault_title,
    format_count,
    format_range,
    format_setting,
    join_names,
)
from bench.trial.ids_initiators_seed import SPREAD
from bench.trial.loader.checksums import has_constants
from bench.trial.parameter_units import split_parameters

MAX_OTHER_LOAD = 0.25  # cores that other processes may use before a machine counts as busy


def shorten_run_path(folder: Path) -> Path:
    """Return a run's directory relative to the current one, if it lies there."""
    here = Path.cwd()
    return folder.relative_to(here) if folder.is_relative_to(here) else folder


def format_repeat(results: Results) -> str | None:
    """Return the command or the call that repeats a run, or None if none would."""
    manifest = results.metadata
    if has_constants(manifest.sources):
        return None
    # The same command may give algorithms other default conditions today
    means_other_trials = results.past.is_long_past and not results.trials["real"].all()
    if manifest.command != UNKNOWN_CALL and not means_other_trials:
        return format_again(manifest.command)
    settings = manifest.settings
    if settings is None:
        return None
    # `replay` runs the trials that were planned, and a time budget decides on others
    planned = max(grid.trials for grid in settings.grids)
    if results.trials["rep"].max() + 1 != planned:
        return None
    return format_command("replay", shorten_run_path(results.folder), *settings.algorithm_arguments)


def list_facts(results: Results) -> list[tuple[str, str]]:
    """List the settings and environment of a run, as far as its manifest records them."""
    manifest = results.metadata
    grids = manifest.settings.grids if manifest.settings else ()
    machine = manifest.machine
    hop = manifest.hop_s
    versions = manifest.versions.items()
    facts = {
        "Started": manifest.created,
        "Continued": _format_continued(manifest.continued),
        "Revision": manifest.revision,
        **{f"Revision of {name}": it for name, it in manifest.revisions.items()},
        "Trials each": _format_repetitions(results),
        "Seed": _join_distinct(grid.seed for grid in grids),
        "Failure detector": _join_distinct(grid.detector for grid in grids),
        "Heartbeats": _format_heartbeats(results),
        "Parameters": _join_distinct(_list_parameters(grids)),
        "Scheduling policy": manifest.policy,
        "Latency of one hop": f"{hop * 1e6:.1f} µs on a ring of 64" if hop else "",
        "System": f"{machine.system} {machine.release}".strip(),
        "CPU": machine.cpu,
        "Cores": machine.cores,
        "Memory": "" if machine.memory_gb is None else f"{machine.memory_gb} GB",
        "Load at the start": ", ".join(map(str, machine.load)),
        "Cores used by other processes": manifest.other_load,
        **(list_host_facts(results) or {"Hosts": _format_hosts(results)}),
        "Python": machine.python,
        "Packages": ", ".join(f"{package} {version}" for package, version in versions),
    }
    return [(label, str(value)) for label, value in facts.items() if value not in (None, "")]


def _join_distinct(values: Iterable[object]) -> str:
    return "; ".join(dict.fromkeys(map(str, values)))


def _format_continued(times: int) -> str:
    if times > 1:
        return f"{times} times"
    return "once" if times else ""


def _format_repetitions(results: Results) -> str:
    """Format how many trials the cells have, as in `3 to 100`."""
    trials = results.trials
    # The chart of `cut:every` says how many its shapes have
    others = trials[~mark_every_cut(trials)]
    counts = (trials if others.empty else others).groupby(CELL_COLUMNS).size()
    return format_range(counts, format_count)


def _format_heartbeats(results: Results) -> str:
    """Format the timing of each heartbeat detector, with the sizes that used it."""
    parts = []
    for detector, sizes in results.trials.groupby("detector", sort=False)["n"]:
        if detector != Detector.PERFECT:
            _, _, times = str(detector).partition(":")
            nodes = ", ".join(map(str, sorted(set(sizes))))
            parts.append(f"{times} (n = {nodes})")
    return "; ".join(parts)


def _format_parameters(settings: Settings) -> str:
    words = []
    for algorithm, chosen in settings.parameters.items():
        words += [f"{algorithm}.{name}={value}" for name, value in chosen.items()]
    return ", ".join(words)


def _list_parameters(grids: Iterable[Settings]) -> Iterator[str]:
    """Yield the parameters of each algorithm in each grid."""
    for grid in grids:
        for algorithm, chosen in grid.parameters.items():
            yield _format_parameters(replace(grid, parameters={algorithm: chosen}))


def _format_hosts(results: Results) -> str:
    """Format which host ran each size and fault; an empty string for a single host."""
    trials = results.trials[results.trials["host"] != ""]  # a simulation has none
    sizes = trials["n"].astype(str)
    cells = "n = " + sizes + " " + trials["fault"]
    hosts = cells.groupby(trials["host"])
    if len(hosts) <= 1:
        return ""
    return "; ".join(f"{host}: {', '.join(mine.unique())}" for host, mine in hosts)


def format_unfinished(results: Results) -> str:
    """Say that the run was interrupted, or else what it skipped; an empty string if neither."""
    if not results.metadata.is_interrupted:
        return " ".join(f"Skipped: {reason}." for reason in results.metadata.skipped)
    planned = read_schedule(results.metadata).total
    here = len(results.trials)
    if here >= planned > 0:
        return "This run was interrupted before its time budget ended."
    return f"This run was interrupted: {here:,} of {planned:,} planned trials are here."


def format_busy_machine(results: Results) -> str | None:
    """Return a warning if other processes competed with the measured trials, else None."""
    if not depends_on_load(results.trials):
        return None
    if results.spans_hosts:
        return format_busy_hosts(results)
    machine = results.metadata.machine
    other_load = results.metadata.other_load
    if other_load is not None:
        is_busy = other_load > MAX_OTHER_LOAD
        evidence = f"other processes used {other_load:.1f} cores"
    else:  # older runs stored only the load average at their start
        load, *_ = machine.load or [0]
        is_busy = load >= (machine.cores or 1)
        evidence = f"load average {load:.1f} at the start"
    if not is_busy:
        return None
    times = "times on the wall clock" if mark_virtual(results.trials).any() else "times"
    return f"The machine was busy ({evidence}): {times} are inflated."


def format_delta(trials: pd.DataFrame) -> str | None:
    """Name the δ of the trials that waited for a timeout or heartbeat, or None if none did."""
    deltas = trials.loc[depends_on_delta(trials), "delta_s"].dropna()
    if deltas.empty:
        return None
    return f"δ = {format_range(deltas, format_setting)} ms"


def format_heartbeats(results: Results) -> str:
    """Give the range of the heartbeat periods, if all trials have one."""
    periods = results.trials["heartbeat_s"]
    if periods.isna().any():
        return ""
    return f"heartbeat period {format_range(periods, format_setting)} ms"


def list_unusual_options(results: Results, trials: pd.DataFrame) -> list[str]:
    """List the options of a whole run that change some trials, and that no title names."""
    usual = Settings(algorithms=(), nodes=())
    grids = read_schedule(results.metadata).settings.grids
    words = []
    for name in ("seed", "horizon"):
        values = {getattr(grid, name) for grid in grids}
        if len(values) == 1 and getattr(usual, name) not in values:
            words.append(f"{name} {values.pop()}")
    # A title says that one node starts, but not which
    if any(grid.initiators == SPREAD for grid in grids) and (trials["starts"] == "one").any():
        words.append(f"initiators {SPREAD}")
    return list(dict.fromkeys(words))


def list_unlabelled_parameters(results: Results, trials: pd.DataFrame) -> list[str]:
    """List the parameters of some trials that no label shows, as `--param` accepts them."""
    words = []
    for name, text in trials[["algorithm", "parameters"]].drop_duplicates().itertuples(index=False):
        variant = results.variant(name)
        values = split_parameters(variant.shared if text in variant.settings else text).items()
        words += [f"{variant.algorithm}.{key}={value}" for key, value in values]
    return list(dict.fromkeys(words))


def list_left_out(results: Results) -> list[tuple[str, str]]:
    """List the cells that do not apply: the fault and engine, and the algorithms with a reason."""
    algorithms = defaultdict[tuple[str, str], list[str]](list)
    for exclusion in results.metadata.not_applicable:
        detector = " with heartbeats" if exclusion.detector != Detector.PERFECT else ""
        where = f"{fault_title(exclusion.fault)}{detector}, {ENGINE_LABELS[exclusion.engine]}"
        algorithms[where, exclusion.reason].append(algorithm_label(exclusion.algorithm))
    reasons = defaultdict[str, list[str]](list)
    for (where, reason), names in algorithms.items():
        reasons[where].append(f"{join_names(names)}: {reason}.")
    return [(where, " ".join(sentences)) for where, sentences in reasons.items()]


def list_meanings(disturbed: Results) -> list[tuple[str, str]]:
    """Return the name and meaning of each fault of a run."""
    meanings = {}
    for name in disturbed.faults:
        for fault in disturbed.conditions(name).spec.parts:
            meanings[fault.form.syntax] = (fault.name, fault.form.meaning)
    return list(meanings.values())


def list_reasons(systems: Results) -> list[tuple[str, str, str]]:
    """Return each real system's name, why it takes its time, and version and defaults."""
    versions = systems.trials.groupby("algorithm", sort=False)["version"].max()
    reasons = []
    for name, version in versions.items():
        why = ""
        details = [version]
        known = services.get_adapter(str(name))
        if known:
            why = known.format_timing_note()
            details.append(known.format_settings())
        usual = "; ".join(filter(None, details))
        reasons.append((str(name), why, usual))
    return reasons
