"""Generate the parts of the page on libraries from `results/studies/libraries` and `bench/docs/libraries`.

python -m bench.tools.docs.library_page notes                    a table row for each library
python -m bench.tools.docs.library_page fencing                  late operations, and what tokens stop
python -m bench.tools.docs.library_page picture libraries.svg    split brain by program and fault
"""

import sys
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path
from typing import NamedTuple

import matplotlib as mpl
from matplotlib.figure import Figure
from matplotlib.patches import Rectangle

from bench.plotting.figure_style_and_save import FIGURE_STYLE, GREY, save_figure
from bench.services.harness.effects import missing_effect
from bench.services.harness.options_and_rows import min_fault_duration
from bench.tools.docs.formatting import format_number, format_table
from bench.tools.studies.libraries import (
    FENCING,
    LIBRARY_FAULTS,
    VARIANTS,
    Cell,
    Store,
    library_cells,
    list_libraries,
    load_store,
    pool_rows,
    read,
)
from bench.trial.format_names_and_units import NOT_TESTED
from bench.trial.row import SystemTrial

BACKENDS = {"redis": "Redis", "etcd": "etcd", "zookeeper": "ZooKeeper"}
ORANGE, BLUE, PALE = "#B84A00", "#0072B2", "#EEEEEE"


class Outcome(NamedTuple):
    """The stored trials of one cell whose fault took effect."""

    rows: Sequence[SystemTrial]

    @property
    def split(self) -> list[SystemTrial]:
        """The trials with split brain."""
        return [row for row in self.rows if row.overlap_s > 0]

    @property
    def stuck(self) -> list[SystemTrial]:
        """The trials that ended without a leader."""
        return [row for row in self.rows if row.verdict == "no_leader"]

    @property
    def needs_no_fault(self) -> bool:
        """Whether a split brain kept a trial from injecting its fault."""
        return any(not row.faults_fired for row in self.split)

    def format_longest(self) -> str:
        """Format the longest split brain; one that outlasted its trial has no upper bound."""
        if any(row.verdict == "split" for row in self.split):
            return "to the end"
        return f"up to {format_number(max(row.overlap_s for row in self.split))} s"


def find_outcomes(cells: Mapping[str, Cell], store: Store) -> dict[str, Outcome]:
    """Return the outcome of each cell, by the name of its fault."""
    outcomes = {}
    for name, cell in cells.items():
        min_duration = min_fault_duration(cell.program, {}, cell.fault)
        outcomes[name] = Outcome([row for row in pool_rows(store, cell) if not missing_effect(row, min_duration)])
    return outcomes


class Library(NamedTuple):
    """A library's directory, its `library.toml`, and its outcomes by variant and fault."""

    folder: Path
    about: dict[str, str]
    outcomes: dict[str, dict[str, Outcome]]

    @property
    def through(self) -> str:
        """The value of `try --through`."""
        return str(read(self.folder / "example.toml")["through"])

    @property
    def backend(self) -> str:
        """The display name of its backend."""
        return BACKENDS[self.through.partition("=")[2]]

    def find_program(self, stem: str) -> Path | None:
        """Return the file of a program, whatever its language."""
        return next((it for it in self.folder.glob(f"{stem}.*") if it.suffix != ".toml"), None)

    def link(self, stem: str, text: str) -> str:
        """Return a Markdown link to one of its programs."""
        program = self.find_program(stem)
        assert program is not None
        return f"[{text}](../libraries/{self.folder.name}/{program.name})"


def load_libraries(store: Store) -> list[Library]:
    """Return all libraries, by backend and then by name."""
    found = []
    for folder in list_libraries():
        outcomes = {variant: find_outcomes(library_cells(folder, variant), store) for variant in VARIANTS}
        found.append(Library(folder, read(folder / "library.toml"), outcomes))
    return sorted(found, key=lambda it: ([*BACKENDS.values()].index(it.backend), it.about["name"]))


# -- text ------------------------------------------------------------------------------------------


def write_notes(store: Store) -> str:
    """Write a table row for each library: its versions, what its source explains, and its programs."""
    titles = {"example": "example", "careful": "careful", "shows": "standalone"}
    lines = []
    for library in load_libraries(store):
        about = library.about
        rows = [row for it in library.outcomes["example"].values() for row in it.rows]
        versions = dict.fromkeys(part for row in rows for part in row.version.split(", ")[1:])
        links = [library.link(stem, title) for stem, title in titles.items() if library.find_program(stem)]
        links.append(f"[notes](../libraries/{library.folder.name}/library.toml)")
        name = f"[{about['name']}]({about['follows']})<br>{', '.join(versions)}"
        lines.append([name, about["cause"], ", ".join(links)])
    return format_table(["library", "cause", "programs"], lines)


def write_fencing(store: Store) -> str:
    """Write how often a paused leader wrote after its successor, and what tokens would stop."""
    rows = store[FENCING]
    late = sum(bool(row.stale_acts) for row in rows)
    writes = sum(row.stale_acts or 0 for row in rows)
    accepted = sum(row.stale_accepted or 0 for row in rows)
    return (
        "[A program](../libraries/redis-py-lock/fencing.py) that renews before each job of 1 s wrote after its successor "
        f"in {late} of {len(rows)} trials. A token check accepts {accepted} of its {writes} late writes."
    )


# -- the figure ------------------------------------------------------------------------------------


def label_cell(outcome: Outcome | None) -> tuple[str, str]:
    """Return the text and the colour of a cell in the figure."""
    if outcome is None:
        return "—", "white"
    if not outcome.rows:
        return NOT_TESTED, "white"
    total = len(outcome.rows)
    if outcome.needs_no_fault:
        return f"{len(outcome.split)}/{total}, before the fault", ORANGE
    if outcome.split:
        return f"{len(outcome.split)}/{total}, {outcome.format_longest()}", ORANGE
    if outcome.stuck:
        return f"0/{total}; leaderless {len(outcome.stuck)}/{total}", BLUE
    return f"0/{total}", PALE


@mpl.rc_context(FIGURE_STYLE)
def draw_matrix(store: Store) -> Figure:
    """Draw the trials with split brain, with a row for each program and a column for each fault."""
    rows = []
    for library in load_libraries(store):
        rows.append((library.about["name"], library.outcomes["example"]))
        if careful := library.outcomes["careful"]:
            rows.append(("with its warnings followed", careful))
    height = len(rows) + 3.2  # in rows, with the title and the header
    figure = Figure(figsize=(9.4, 0.27 * height))
    axis = figure.add_axes((0, 0, 1, 1), xlim=(-1.55, len(LIBRARY_FAULTS) + 0.03), ylim=(len(rows) + 0.1, -3.1))
    axis.axis("off")
    axis.text(-1.5, -2.4, "Trials with split brain, by program and fault", weight="bold", size=11, va="center")
    legend = "Orange: split brain, and for how long. Blue: no leader when the trial ended. A dash: left out."
    axis.text(-1.5, -1.55, legend, color=GREY, va="center", size=9)
    for column, fault in enumerate(LIBRARY_FAULTS):
        axis.text(column + 0.5, -0.4, fault, ha="center", va="center", size=9)
    for row, (name, outcomes) in enumerate(rows):
        if name.startswith("with "):
            axis.text(-1.4, row + 0.53, name, va="center", size=9, color=GREY)
        else:
            axis.text(-1.5, row + 0.53, name, va="center", size=9)
        for column, fault in enumerate(LIBRARY_FAULTS):
            text, colour = label_cell(outcomes.get(fault))
            ink = "white" if colour in (ORANGE, BLUE) else GREY
            axis.add_patch(Rectangle((column + 0.01, row + 0.05), 0.98, 0.9, color=colour, linewidth=0))
            axis.text(column + 0.5, row + 0.53, text, ha="center", va="center", color=ink, size=8.5)
    return figure


PARTS: dict[str, Callable[[Store], str]] = {"notes": write_notes, "fencing": write_fencing}


def write(part: str, *files: str, folder: Path = Path()) -> str:
    """Return a part of the page, or draw the picture into `folder`."""
    if part == "picture":
        save_figure(draw_matrix(load_store()), folder / files[0])
        return ""
    return PARTS[part](load_store())


if __name__ == "__main__":
    print(write(*sys.argv[1:]))
