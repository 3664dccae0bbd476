"""Keep the old arguments of the functions that describe, draw and compare runs."""

from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from matplotlib.axes import Axes
from matplotlib.figure import Figure

from algorithms.model import Id
from bench._support.atomic_write import make_folder, replace_file
from bench.report.data import grouping
from bench.report.diff.significance import holm_correction
from bench.report.plots.drawing.layout import LineEnd, label_line_ends
from bench.report.plots.theory import mean_formula
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.storage.manifest import Manifest
from bench.runs.storage.reader import read_events, stored_events
from bench.trace import figure_style_and_save
from bench.trace.narration import DescribedEvent, describe_events
from bench.trace.player import format_player
from bench.trial import format_names_and_units as names_and_units
from bench.trial.events import EVENT_TEMPLATES, Event
from bench.trial.execution_record import EventKind
from bench.trial.format_names_and_units import algorithm_label, fault_label


def correct(values: list[float]) -> list[float]:
    return holm_correction([(0, p) for p in values], measures=1)


def find_formula(name: str, fault: str) -> str:
    return mean_formula(grouping.Variant(name), fault)


def join_names(algorithms: Iterable[Hashable], word: str = "and") -> str:
    labels = [algorithm_label(str(name)) for name in algorithms]
    return names_and_units.join_names(labels, word) if labels else ""


def read_schedule(manifest: Mapping[str, Any]) -> Schedule:
    return grouping.read_schedule(Manifest.parse(dict(manifest)))


def name_ends(axis: Axes, ends: Sequence[tuple[str, str, float]]) -> None:
    label_line_ends(axis, [LineEnd(*end) for end in ends])


def save_figure(figure: Figure, stem: Path, suffixes: Sequence[str] = (".svg", ".png")) -> None:
    for suffix in suffixes:
        figure_style_and_save.save_figure(figure, stem.with_suffix(suffix))


def tell_all(
    events: Iterable[Event], names: Sequence[Any] | None = None, ids: Sequence[Id] = ()
) -> Iterator[DescribedEvent]:
    events = list(events)
    positions = range(1 + max((max(it.node, it.peer) for it in events), default=0))
    # Today's function takes one list for both: the names of peers, and the ids that nodes elect
    by_name = describe_events(events, names or positions)
    by_id = describe_events(events, ids or positions)
    for event, named, elected in zip(events, by_name, by_id, strict=True):
        if event.what != EventKind.ELECT:
            yield named
        elif ids or not event.leader:
            yield elected
        else:
            words = EVENT_TEMPLATES[EventKind.ELECT].format(leader=event.leader, term=event.term)
            yield event, words.removesuffix(" in election 0")


def write_players(folder: Path) -> dict[str, dict[str, str]]:
    """Write a player for the first trial of each fault, algorithm and outcome; return the links."""
    players = dict[str, dict[str, str]]()
    for trial in stored_events(folder):
        log = read_events(folder, trial)
        fault = fault_label(log.scenario.fault)
        if log.scenario.detector != "perfect":
            fault += " · heartbeats"
        name = algorithm_label(log.scenario.algorithm)
        oddities = [] if log.verdict == "elected" else [log.verdict.replace("_", " ")]
        if log.violations:
            oddities.append("two leaders of one election")
        if oddities:
            name += f" ({', '.join(oddities)})"
        link = f"events/{trial}.html"
        if players.setdefault(fault, {}).setdefault(name, link) == link:
            make_folder(folder / "events")
            replace_file(folder / link, format_player(log).encode())
    return players
