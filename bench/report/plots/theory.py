"""Plot the measured messages beside the theorems' cases and the lower bounds."""

import re
from collections import defaultdict
from collections.abc import Iterator
from functools import partial

import numpy as np
import pandas as pd
from matplotlib.figure import Figure

from bench.report.data.grouping import Variant
from bench.report.data.measures import MESSAGES
from bench.report.data.results import Results, once
from bench.report.data.statistic import MEAN
from bench.report.data.theory_bounds import find_claims, lower_bounds, predict_messages
from bench.report.plots.drawing.page_figure import THEOREM, Guide, plot_table
from bench.report.plots.drawing.style import DASHED
from bench.report.table.by_axis import Curve, Panel, tabulate
from bench.trial.faults.spec import read_fault
from bench.trial.format_names_and_units import join_names

BROAD = {"linewidth": 4, "alpha": 0.25}
EXTREME = {"linewidth": 0.7, "linestyle": DASHED, "alpha": 0.6}
LOWER_BOUND = {"linewidth": 1.1, "linestyle": "dotted"}


def plot_bounds_by_n(results: Results) -> Figure:
    """Plot messages against n with the theorems' curves and lower bounds, by algorithm."""
    x = "n" if results.trials["n"].nunique() > 1 else "algorithm"
    table = tabulate(results, [MESSAGES], x, MEAN)
    small = _split_by_algorithm(results, table.panels)
    shown = table.keep(small or table.panels)
    title = "Messages, theorems and lower bounds"
    guides = partial(_list_guides, results)
    figure = plot_table(shown, title, "", partial(_label, results), guides, is_small=bool(small))
    proven = {guide.name for panel in shown.panels for guide in guides(panel)}
    if others := [results.variant(name).label for name in table.names if name not in proven]:
        figure.notes.append(
            f"No theorem gives the count for these settings of {join_names(others)}."
        )
    # Without any guide, it only repeats the messages by size
    figure.panel_infos = [it._replace(coincides=not proven) for it in figure.panel_infos]
    return figure


def _split_by_algorithm(results: Results, panels: list[Panel]) -> list[Panel]:
    """Give each algorithm a panel for every pattern with a theorem, or else one with its bounds."""
    by_name = defaultdict[str, list[Panel]](list)
    for panel in panels:
        for curve in panel.curves:
            alone = panel._replace(curves=[curve])
            if alone.has_lines and list(_list_guides(results, alone)):
                by_name[curve.name].append(alone)

    def has_theorem(panel: Panel) -> bool:
        return any(guide.name for guide in _list_guides(results, panel))

    chosen = []
    for own in by_name.values():
        # Most lower bounds are for elections that all nodes start
        usual = min(own, key=lambda it: it.sections[0].conditions.initiators != "all")
        chosen += [*filter(has_theorem, own)] or [usual]
    return chosen


def _list_guides(results: Results, panel: Panel) -> Iterator[Guide]:
    ran = sorted(section.n for section in panel.sections)
    sizes = sorted({*ran, *(round(n) for n in np.geomspace(ran[0], ran[-1], 40))})
    conditions = panel.sections[0].conditions
    for curve in panel.curves:
        cases = _predict(results, curve.name, conditions.name, tuple(sizes))
        if cases.empty:
            continue
        for case, counts in cases.items():
            if not panel.has_lines:
                yield Guide(curve.name, [curve.points[0].x], list(counts), THEOREM)
            elif case == "mean":
                yield Guide(curve.name, list(cases.index), list(counts), BROAD)
            elif "mean" not in cases or not np.allclose(counts, cases["mean"]):
                yield Guide(curve.name, list(cases.index), list(counts), EXTREME)
    if not panel.has_lines:
        return
    dead = int(conditions.spec.is_leader_crash)
    for bound in lower_bounds(results, conditions.name, [curve.name for curve in panel.curves]):
        if shown := [n for n in sizes if bound.value(n - dead) > 0]:
            yield Guide("", shown, [bound.value(n - dead) for n in shown], LOWER_BOUND, bound.text)


@once
def _predict(results: Results, name: str, fault: str, sizes: tuple[int, ...]) -> pd.DataFrame:
    return predict_messages(results, name, fault, sizes).dropna(axis="columns")


def _label(results: Results, panel: Panel, curve: Curve) -> str:
    """Label a line with its formula, if that is the one for its ids and initiators."""
    conditions = panel.sections[0].conditions
    is_usual = conditions.has_random_ids and conditions.initiators == "all"
    if not is_usual or np.isnan(curve.points[-1].theorem):
        return curve.label
    formula = mean_formula(results.variant(curve.name), conditions.fault)
    return f"{curve.label} {formula}".strip()


def mean_formula(variant: Variant, fault: str) -> str:
    """Return the theorem's mean for a first election if it is short, else an empty string."""
    claims = find_claims(variant)
    if claims is None or not read_fault(fault).is_none:
        return ""
    text = claims.all.mean.text
    is_short = len(text) <= 12 and "n" in text and not re.search("[a-z]{4}", text)
    is_exact = not text.startswith("≈") and "O" not in text
    return text if is_short and is_exact else ""
