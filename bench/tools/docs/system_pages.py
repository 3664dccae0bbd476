"""Write every measured figure of choose.md and systems.md, and those of our recipes, from the rows in `results/`.

python -m bench.tools.docs.system_pages NAME      prints one of `TABLES` or `TEXTS` as Markdown
python -m bench.tools.docs.system_pages picture   draws failover.svg

No table has more than four columns, so that a phone shows all of them.
"""

import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

import matplotlib as mpl
import pandas as pd
from matplotlib.axes import Axes
from matplotlib.figure import Figure

from bench.plotting.figure_style_and_save import FIGURE_STYLE, GREY, save_figure
from bench.report.data.figure_subsets import select_leases
from bench.report.data.grouping import needs_quorum
from bench.report.data.load import load_results
from bench.services.catalogue import RECIPES, SYSTEMS
from bench.tools.docs.system_cells import (
    CRASH,
    LEADER_FAULTS,
    NOT_TRIED,
    PARTITION,
    PAUSE,
    STORED,
    Case,
    format_cell,
    format_number,
    format_overlaps,
    load_trials,
    select_cell,
)
from bench.tools.studies import libraries, raised_ttl
from bench.trial.faults.spec import read_fault
from bench.trial.format_names_and_units import NOT_TESTED

OVERLAP = "overlap_s"
DEFAULTS = "defaults=yes"
SPLIT = "service-split"
CLIENT_GO = "kube-scheduler"
MIN_RESTART_S = 0.5  # until a replica that exited can lead again
SENTINEL_RETRY_S = 360  # twice the default `failover-timeout`
MAX_QUIET_LOAD = 2  # the number of cores: from there on, processes wait for one
# What the picture shows
RECOMMENDED = {
    "postgres-leader": "PostgreSQL",
    "etcd-leader": "etcd",
    "zookeeper-leader": "ZooKeeper",
    "redis-leader": "Redis",
    "kube-scheduler": "Kubernetes (client-go)",
}
LOCKS = [*RECIPES]
SERVERS = [*SYSTEMS]
WITHOUT_QUORUM = [name for name in SYSTEMS if not needs_quorum(name)]
WITHOUT_TOKEN = {"kube-scheduler", "redlock", "pysyncobj-lock"}
KEEPALIVED = {
    "keepalived": "the parent",
    "keepalived:kills=child": "the VRRP child",
    "keepalived:kills=both": "both at once",
}
SENTINEL = {
    "redis-sentinel-lock:retries=0": "Redis' defaults",
    "redis-sentinel-lock:min_replicas=1,retries=0": "`min-replicas-to-write 1`",
    "redis-sentinel-lock:max_lag=1,min_replicas=1,retries=0": "the same, and `min-replicas-max-lag 1`",
}
CHOICES = {  # by backend, its programs in the order of choose.md
    "PostgreSQL": ["postgres_leader.py"],
    "etcd": ["etcd_leader.py"],
    "ZooKeeper": ["zookeeper_leader.py", "curator_leader.java"],
    "Redis": ["redis_leader.py", "redis_leader.py with Sentinel", "redlock_leader.js"],
    "Kubernetes": ["kubernetes_leader.py"],
}
FAULT_NAMES = {read_fault(fault.format(time=1)).kind: name for name, fault in libraries.RECIPE_FAULTS.items()}


class Table(NamedTuple):
    """Systems, each with its label if that is not its name, and the cases of the columns."""

    systems: Iterable[str] | Mapping[str, str]
    cases: Mapping[str, Case]


def leader_cases(column: str = "failover", parameters: str = "") -> dict[str, Case]:
    """Return a case for each fault of the leader; a crashed one is no second leader."""
    cases = {head: Case(fault, column, parameters) for head, fault in LEADER_FAULTS.items()}
    if column == OVERLAP:
        del cases["crash"]
    return cases


TABLES = {
    "locks": Table(LOCKS, leader_cases()),
    "locks-overlap": Table(LOCKS, leader_cases(OVERLAP)),
    "backend-overlap": Table(
        LOCKS,
        {
            "backend crash": Case("service-crash", OVERLAP),
            "backend pause": Case("service-pause", OVERLAP),
            "backend partition": Case("service-cut", OVERLAP),
            "backend split": Case(SPLIT, OVERLAP),
        },
    ),
    "no-deadline": Table(LOCKS, leader_cases(OVERLAP, "deadline=no")),
    "sentinel": Table(SENTINEL, {"failover time": Case(SPLIT), "split brain": Case(SPLIT, OVERLAP)}),
    "defaults": Table(
        LOCKS,
        {
            "failover after a crash": Case(CRASH, parameters=DEFAULTS),
            "split brain in a partition": Case(PARTITION, OVERLAP, DEFAULTS),
        },
    ),
    "servers": Table(SERVERS, leader_cases()),
    "split-brain": Table(WITHOUT_QUORUM, leader_cases(OVERLAP)),
    "etcd-defaults": Table(["etcd-lease"], {"in a backend partition": Case("service-cut", OVERLAP, DEFAULTS)}),
    "keepalived": Table(KEEPALIVED, {"failover time": Case(CRASH), "split brain": Case(CRASH, OVERLAP)}),
    "lost-writes": Table(["patroni", "redis-cluster", "redis-failover"], leader_cases("acked_lost")),
}


def format_markdown(lines: Sequence[Sequence[str]]) -> str:
    """Format a table whose first line is its head."""
    rule = ["---"] * len(lines[0])
    return "\n".join(f"|{'|'.join(line)}|" for line in (lines[0], rule, *lines[1:]))


def format_table(table: Table) -> str:
    """Format a table without the systems that have no figure in it."""
    labels = table.systems if isinstance(table.systems, Mapping) else {}
    lines = [["", *table.cases]]
    for system in table.systems:
        cells = [(select_cell(system, case), case.column) for case in table.cases.values()]
        texts = [format_entry(trials, column) for trials, column in cells]
        if set(texts) == {NOT_TRIED}:
            continue
        label = labels.get(system, system.replace(":", " with "))
        if any(trials["stand_in"].any() for trials, _ in cells):
            label += " (stand-in API server)"
        lines.append([label, *texts])
    return format_markdown(lines)


def format_entry(trials: pd.DataFrame, column: str) -> str:
    """Format one cell of a table."""
    return format_overlaps(trials) if column == OVERLAP else format_cell(trials, column)


# -- our recipes ---------------------------------------------------------------------------------


def select_program(program: str) -> pd.DataFrame:
    """Return the valid trials of a program at its usual settings, with the name of each fault."""
    trials = load_trials()
    trials = trials[(trials["algorithm"] == program) & (trials["parameters"] == "") & ~trials["invalid"]]
    return trials.assign(name=trials["kind"].map(FAULT_NAMES))


def link_recipe(name: str, directory: str = "recipes") -> str:
    """Return a link to a recipe, such as `redis_leader.py with Sentinel`, from a page."""
    file, *how = name.split()
    return " ".join([f"[{file}]({directory}/{file})", *how])


def list_split_faults(trials: pd.DataFrame) -> list[str]:
    """Return the names of the faults under which some trial had split brain."""
    seen = set(trials.loc[trials["is_split"], "name"])
    return [name for name in FAULT_NAMES.values() if name in seen]


def format_survival(program: str) -> str:
    """Say how many leaders kept their office through each short pause."""
    parts = []
    for time in libraries.SHORT_PAUSES[program]:
        trials = select_program(program)
        trials = trials[trials["fault"] == libraries.PAUSE.format(time=time)]
        # One that exits and is elected again leaves a longer gap
        survived = trials["failover_s"].isna() & (trials["leaderless_s"] < time + MIN_RESTART_S)
        count = f"{survived.sum()} of {len(trials)}" if len(trials) else NOT_TESTED
        parts.append(f"{time:g} s: {count}")
    survivals = "; ".join(parts)
    if raised := libraries.RAISED_TTL.get(program):
        return f"{survivals}<br>with `TTL = {raised_ttl.TTL}`, {format_survival(raised)}"
    return survivals


def format_split_faults(program: str) -> str:
    """Count the trials with split brain for a pause, and for each other fault that had any."""
    trials = select_program(program)
    names = dict.fromkeys(["pause", *list_split_faults(trials)])
    return "<br>".join(f"{name}: {format_overlaps(trials[trials['name'] == name])}" for name in names)


def format_choices() -> str:
    """Tabulate what to copy, which faults caused split brain, and which pause a leader survived."""
    lines = [["you run", "copy", "trials with split brain", "leaders that survived a pause"]]
    for backend, names in CHOICES.items():
        for name in names:
            program = libraries.RECIPES[name]
            lines.append([backend, link_recipe(name), format_split_faults(program), format_survival(program)])
    lines.append(["Kubernetes", "client-go", format_split_faults(CLIENT_GO), format_survival(CLIENT_GO)])
    return format_markdown(lines)


def format_findings(trials: pd.DataFrame) -> str:
    """Count the trials with split brain: for a pause, for each other fault that had any, and for the rest."""
    named = dict.fromkeys(["pause", *list_split_faults(trials)])
    groups = {name: trials[trials["name"] == name] for name in named}
    # The recipes only sleep, so a CPU quota has no effect on them
    groups["others"] = trials[~trials["name"].isin([*named, "CPU starvation"])]
    return "<br>".join(f"{name}: {format_overlaps(rows)}" for name, rows in groups.items())


def format_recipes() -> str:
    """Tabulate the split brain of our recipes on a quiet and on a busy machine, and name what was not tested."""
    lines = [["recipe", f"quiet: load below {MAX_QUIET_LOAD}", "busy"]]
    gaps = []
    for name, program in libraries.RECIPES.items():
        trials = select_program(program)
        trials = trials[~trials["untested"]]
        is_quiet = trials["load"] < MAX_QUIET_LOAD
        link = link_recipe(name, "../recipes")
        lines.append([link, format_findings(trials[is_quiet]), format_findings(trials[~is_quiet])])
        if missing := [fault for fault in libraries.recipe_cells(name) if fault not in set(trials["name"])]:
            gaps.append(f"\n\nNot tested for {name}: {', '.join(missing)}.")
    return format_markdown(lines) + "".join(gaps)


# -- sentences -----------------------------------------------------------------------------------


def format_conditions() -> str:
    """Say how many trials there are, and how busy the machine was."""
    trials = load_trials()
    low, high = (format_number(trials["load"].quantile(at)) for at in (0.05, 0.95))
    return (
        f"Including those of the [lock libraries](libraries.md), {len(trials):,} trials ran on two cores, "
        f"90% of them at a load average of {low} to {high}."
    )


def format_tokens() -> str:
    """Say how many operations of stale leaders a fencing token would have stopped."""
    trials = load_trials()
    trials = trials[trials["algorithm"].isin(RECIPES.keys() - WITHOUT_TOKEN) & ~trials["stand_in"]]
    stale = trials["stale_acts"].sum()
    accepted = trials["stale_accepted"].sum()
    return (
        f"Replaced leaders that had a token performed {stale:,.0f} operations after their successor's first. "
        f"A store that checks fencing tokens would have accepted {accepted:,.0f} of them."
    )


def format_edges() -> str:
    """List the results of the trials that aim at one piece of advice each."""
    raised = pd.concat(select_cell(program, Case(PARTITION)) for program in libraries.RAISED_TTL.values())
    raced = select_cell(libraries.SENTINEL, Case(libraries.SENTINEL_RACE))
    control = select_cell(libraries.WITHOUT_WAIT, Case(libraries.SENTINEL_RACE))
    delayed = select_cell("etcd-leader", Case(libraries.RECIPE_FAULTS["crash with WAN delay"]))
    lines = [
        f"With `TTL = {raised_ttl.TTL}`, split brain in a partition: {format_overlaps(raised)}.",
        # These pauses are too short to count as tested; the control shows their effect instead
        f"When the primary resumed during Sentinel's failover, split brain: {raced['is_split'].sum()} of {len(raced)}. "
        f"Without the new leader's wait: {control['is_split'].sum()} of {len(control)}, "
        f"up to {format_number(control[OVERLAP].max())} s.",
        f"With WAN delay, on a busy machine, a crash of `etcd_leader.py` took {format_cell(delayed, 'elections')} "
        f"elections, and {format_cell(delayed, 'leaderless_s')} s without a leader.",
    ]
    return "\n".join(f"- {line}" for line in lines)


def format_split_votes() -> str:
    """Say how often Sentinel, at its defaults and with a delay between its servers, needed a second vote."""
    trials = select_program("redis-failover")
    trials = trials[trials["fault"].str.startswith("delay:")]
    slow = trials.loc[trials["leaderless_s"] > SENTINEL_RETRY_S, "leaderless_s"]
    return (
        f"With Sentinel's defaults and WAN delay, {len(slow)} of {len(trials)} crashes of the primary left Redis "
        f"without a primary for {format_number(slow.min())} s or longer."
    )


def format_versions() -> str:
    """List the versions with which the stored trials were measured."""
    trials = load_trials()
    rows = trials.loc[~trials["algorithm"].str.endswith(".toml"), "version"].unique()
    versions = {version for row in rows for version in row.split(", ")}
    return f"Versions: {', '.join(sorted(versions - {''}))}."


def format_settings() -> str:
    """List the benchmark settings of recipes, the defaults of their makers, and the sources."""
    lines = [["", "benchmark settings", "defaults", "source"]]
    for name, recipe in RECIPES.items():
        if recipe.own:
            ours = [f"{key}={recipe.parameters[key].default}" for key in recipe.own]
            theirs = [f"{key}={value}" for key, value in recipe.own.items()]
            lines.append([name, ", ".join(ours), ", ".join(theirs), recipe.own_source])
    return format_markdown(lines)


def format_ttl() -> str:
    """Tabulate by TTL the failover time after a crash, and the longest pause that replaced no leader."""
    trials = select_leases(load_results(STORED / "studies" / "ttl")).finished
    lines = [["TTL", "failover time after a crash", "longest pause that replaced no leader"]]
    for ttl, rows in trials.groupby("ttl"):
        longest = "none"
        for pause in ("100 ms", "500 ms", "1 s", "2 s"):
            paused = rows[rows["fault"] == f"{PAUSE},for={pause.replace(' ', '')}"]
            if len(paused) and not paused["unseated"].any():
                longest = pause
        lines.append([f"{ttl:g} s", format_cell(rows[rows["fault"] == CRASH], "failover_time_s"), longest])
    return format_markdown(lines)


TEXTS: dict[str, Callable[[], str]] = {
    "conditions": format_conditions,
    "choices": format_choices,
    "recipes": format_recipes,
    "edges": format_edges,
    "split-votes": format_split_votes,
    "tokens": format_tokens,
    "versions": format_versions,
    "settings": format_settings,
    "ttl": format_ttl,
}


# -- the picture ---------------------------------------------------------------------------------

FAILOVER_COLOUR = "#0072B2"
SPLIT_BRAIN_COLOUR = "#D55E00"
MIN_LABELLED_S = 0.01  # a shorter split brain would be written as 0
PANEL_SECONDS = 40  # leaves room for a label behind the longest bar


@mpl.rc_context(FIGURE_STYLE)
def draw_recommended() -> Figure:
    """Draw the median failover time of the recommended locks, with a panel for each fault."""
    names = [name for name in RECOMMENDED if len(select_cell(name, Case(CRASH)))]
    figure = Figure(figsize=(7.6, 1.15 + 0.36 * len(names)), layout="constrained")
    axes = figure.subplots(1, len(LEADER_FAULTS), sharey=True)
    for axis, (head, fault) in zip(axes, LEADER_FAULTS.items(), strict=True):
        axis.set_title(f"leader {head}", loc="left", size=10)
        axis.set(xlim=(0, PANEL_SECONDS), xticks=[])
        axis.grid(visible=False)
        axis.spines[["top", "right", "bottom"]].set_visible(False)
        axis.tick_params(length=0)
        for row, name in enumerate(names):
            draw_bar(axis, row, select_cell(name, Case(fault)))
    axes[0].set_yticks(range(len(names)), [RECOMMENDED[name] for name in names])
    axes[0].set_ylim(len(names) - 0.5, -0.5)
    figure.suptitle("Failover time of a lock, by backend", x=0.01, ha="left", weight="bold", size=12)
    note = "Medians. TTL: 3 s; ZooKeeper 4 s"
    if "kube-scheduler" in names:
        note += "; Kubernetes at its default of 15 s. Orange: split brain, in trials that had it"
    figure.supxlabel(f"{note}.", x=0.01, ha="left", size=9, color=GREY)
    return figure


def draw_bar(axis: Axes, row: int, trials: pd.DataFrame) -> None:
    """Draw a cell's failover time, followed by its split brain, with the numbers of the tables."""
    elected = trials[trials["elected"] & ~trials["untested"]]
    times = elected["failover"].dropna()
    if times.empty:
        axis.text(0.5, row, "not recorded", va="center", color=GREY)
        return
    time = times.median()
    overlaps = trials.loc[trials["is_split"], OVERLAP]
    overlap = overlaps.median() if len(overlaps) else 0
    axis.barh(row, time, height=0.6, color=FAILOVER_COLOUR)
    axis.barh(row, overlap, height=0.6, left=time, color=SPLIT_BRAIN_COLOUR)
    label = f"{format_number(time)} s"
    if overlap >= MIN_LABELLED_S:
        label = f"{format_number(time)} + {format_number(overlap)} s"
    axis.text(time + overlap + 0.5, row, label, va="center")


def write(what: str, folder: Path = Path()) -> str:
    """Return what a command of this module prints in `folder`."""
    if what == "picture":
        save_figure(draw_recommended(), folder / "failover.svg")
        return ""
    return TEXTS[what]() if what in TEXTS else format_table(TABLES[what])


if __name__ == "__main__":
    print(write(*sys.argv[1:]))
