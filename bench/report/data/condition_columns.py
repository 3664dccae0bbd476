"""Give the trials of a run a column for each condition, once, when it is loaded.

A row stores its conditions (see `OPTION_COLUMNS`). An older one gets them from the grid that its
number belongs to.
"""

from collections import Counter
from collections.abc import Iterable

import numpy as np
import pandas as pd

from bench.engines.base.interface import PageSection, Settings
from bench.report.data.grouping import (
    has_heartbeats,
    mark_delayed,
    mark_every_cut,
    mark_measured,
    read_schedule,
)
from bench.report.data.old_network import OLD_NETWORK, mark_beside_newer
from bench.runs.storage.manifest import Manifest
from bench.trial.corrected_faults import CORRECTED_SCHEMA, describe_correction
from bench.trial.ids_initiators_seed import SPREAD
from bench.trial.network.topology import names_graph, shorten
from bench.trial.row import OPTION_COLUMNS

# The column of each condition besides the algorithm, its parameters, n and the fault
CONDITIONS = {
    **{name: name for name in ("engine", "topology", "dead")},
    **OPTION_COLUMNS,
    "initiators": "initiated_by",
    "cores": "cores",
    "rules": "rules",
}
DEFAULTS = Settings(algorithms=(), nodes=())
# The values that a name leaves out
USUAL_CONDITIONS = {name: ("", str(getattr(DEFAULTS, name, ""))) for name in CONDITIONS}
USUAL_CONDITIONS["engine"] = ("processes", "systems")


def add_conditions(trials: pd.DataFrame, manifest: Manifest) -> None:
    """Fill in the options of the rows that lack them, and add `initiated_by` and `rules`."""
    is_older = trials["option_ids"] == ""
    if is_older.any():
        for column, values in _infer_options(trials, manifest).items():
            trials[column] = trials[column].mask(is_older, values)

    initiators = trials["option_initiators"]
    is_alone = (trials["starts"] == "one") | (initiators == SPREAD)
    # Every node has a timer, and so notices a fault
    is_detected = has_heartbeats(trials) & (trials["faults_planned"] > 0)
    trials["initiated_by"] = initiators.mask(is_alone, "one").mask(is_detected, "all")

    newer_faults = trials.loc[trials["schema"] >= CORRECTED_SCHEMA, "fault_spec"].unique()
    is_apart = mark_corrected(trials) & trials["fault_spec"].isin(newer_faults)
    trials["rules"] = is_apart.map({True: f"before schema {CORRECTED_SCHEMA}", False: ""})
    trials["rules"] = trials["rules"].mask(mark_beside_newer(trials, manifest), OLD_NETWORK)


def mark_corrected(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the older trials of each cell in which one ran under a rule that has been corrected."""
    cell = ["algorithm", "parameters", "n", "fault_spec", "engine"]
    older = trials.loc[trials["schema"] < CORRECTED_SCHEMA, [*cell, "stop", "wall_s"]]
    is_system = (trials["real"] & trials["requests"].isna())[older.index]
    reasons = map(
        describe_correction, older["fault_spec"], older["wall_s"].notna(), older["stop"], is_system
    )
    marks = pd.Series(list(map(bool, reasons)), older.index, dtype=bool)
    in_cell = marks.groupby([older[column] for column in cell]).transform("any")
    return in_cell.reindex(trials.index, fill_value=False)


def _infer_options(trials: pd.DataFrame, manifest: Manifest) -> pd.DataFrame:
    """Return the options of the grid that each trial's number belongs to."""
    schedule = read_schedule(manifest)
    begins = [block.numbers.start for block in schedule.blocks] or [0]
    grids = [block.grid for block in schedule.blocks] or [schedule.settings]
    # A run that was extended past its last trial wrapped around to the first
    numbers = trials["trial"] % max(1, schedule.total)
    blocks = np.searchsorted(begins, numbers, side="right") - 1

    found = pd.DataFrame(index=trials.index)
    for name, column in OPTION_COLUMNS.items():
        found[column] = np.array([str(getattr(grid, name)) for grid in grids], dtype=object)[blocks]
    latencies = found["option_latency"].mask(mark_delayed(trials), trials["link_delay"])
    return found.assign(option_latency=latencies)


def read_conditions(trials: pd.DataFrame) -> pd.DataFrame:
    """Return the conditions of each trial by their names.

    Of the detector, that is its timing. Of the topology, it is the short name of a chosen graph.
    """
    found = trials[[*CONDITIONS.values()]].set_axis([*CONDITIONS], axis="columns")
    timings = {text: text.partition(":")[2] for text in found["detector"].unique()}
    graphs = _name_graphs(found["topology"].unique())
    return found.assign(
        detector=found["detector"].map(timings), topology=found["topology"].map(graphs)
    )


def _name_graphs(topologies: Iterable[str]) -> dict[str, str]:
    """Shorten the names of graphs, if they still differ. A model's own topology has none."""
    names = {text: shorten(text) if names_graph(text) else "" for text in topologies}
    uses = Counter(names.values())
    return {text: text if name and uses[name] > 1 else name for text, name in names.items()}


def choose_sections(trials: pd.DataFrame, is_delayed: "pd.Series[bool]") -> "pd.Series[str]":
    """Return the section of the page of each trial: as its grid names it, or else the default.

    `is_delayed` marks the trials with the link delay of the run.
    """
    is_measured = mark_measured(trials)
    sections = pd.Series(PageSection.MAIN.value, trials.index)
    if is_measured.any():
        sections[trials["wall_s"].isna()] = PageSection.SIMULATION.value
    if is_delayed.any():
        sections[is_measured & ~is_delayed] = PageSection.BARE_PIPES.value
    main = trials[(sections == PageSection.MAIN) & ~trials["real"] & ~mark_every_cut(trials)]
    sections[main.index[_mark_side_variants(main)]] = PageSection.TABLES.value

    is_named = trials["section"] != ""
    if not is_measured.any():  # as on Windows; a simulation then stands beside nothing
        is_named &= trials["section"] != PageSection.SIMULATION
    return sections.mask(is_named, trials["section"])


def _mark_side_variants(trials: pd.DataFrame) -> "pd.Series[bool]":
    """Mark the variants that ran under fewer faults than their algorithm with its defaults."""
    faults = trials.groupby(["algorithm", "parameters"])["fault"].transform("nunique")
    usual = faults.where(trials["parameters"] == "").groupby(trials["algorithm"]).transform("max")
    return faults < usual
