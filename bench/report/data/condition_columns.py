"""Give the trials of a run a column for each condition, once, when it is loaded.

A row stores its options (see `OPTION_COLUMNS`); the other conditions follow from them.
"""

from collections import Counter
from collections.abc import Iterable

import numpy as np
import pandas as pd

from bench.engines.base.interface import PageSection, Settings
from bench.report.data.grouping import (
    has_heartbeats,
    locate_grids,
    mark_every_cut,
    mark_measured,
)
from bench.run_options import CONDITION_OPTIONS
from bench.runs.row_conditions import name_initiator
from bench.runs.storage.manifest import Manifest
from bench.trial.ids_initiators_seed import NAMED_INITIATORS, SPREAD
from bench.trial.network.topology import names_graph, shorten
from bench.trial.row import OPTION_COLUMNS

# These tell trials apart whose initiators or topology have the same name, and are no options
REFINEMENTS = ("initiator", "routing")
# The column of each condition besides the algorithm, its parameters, n and the fault. A name lists
# them in the order in which they first appear here
CONDITIONS = {
    **{name: name for name in ("engine", "topology", "dead")},
    **OPTION_COLUMNS,
    **{name: it.column or f"option_{name}" for name, it in CONDITION_OPTIONS.items()},
    **{name: name for name in (*REFINEMENTS, "rules")},
}
DEFAULTS = Settings(algorithms=(), nodes=())
# The values that a name leaves out
USUAL_CONDITIONS = {name: ("", str(getattr(DEFAULTS, name, ""))) for name in CONDITIONS}
USUAL_CONDITIONS["engine"] = ("processes", "systems")


def add_conditions(trials: pd.DataFrame, manifest: Manifest) -> None:
    """Add the columns `initiated_by` and `REFINEMENTS`."""
    name_initiators(trials)
    grids, places = locate_grids(trials, manifest)
    # On the default graph, heartbeats take its paths only if `--topology` names it
    is_routed = has_heartbeats(trials) & np.array([grid.routed for grid in grids])[places]
    is_routed &= (trials["topology"] == DEFAULTS.topology) & (trials["overlay"] == "")
    trials["routing"] = is_routed.map({True: "over the graph", False: ""})


def name_initiators(trials: pd.DataFrame) -> None:
    """Derive the columns `initiated_by` and `initiator` from the options."""
    initiators = trials["option_initiators"]
    is_alone = (trials["starts"] == "one") | (initiators == SPREAD)
    # Several positions stay what they are in a trial in which all but one of them have crashed
    is_alone &= ~initiators.str.contains(",")
    trials["initiated_by"] = initiators.mask(is_alone & ~initiators.isin(NAMED_INITIATORS), "one")
    columns = ["option_initiators", "option_ids", "topology", "faults_planned"]
    names = map(name_initiator, *(trials[column].tolist() for column in columns))
    trials["initiator"] = pd.Series(names, trials.index, dtype="str")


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
    is_main = (sections == PageSection.MAIN) & ~trials["real"] & ~mark_every_cut(trials)
    main = trials[["algorithm", "parameters", "fault"]][is_main]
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
