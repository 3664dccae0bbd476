"""Say in a sentence what each panel of a plot shows, from the values that it is drawn from."""

from collections.abc import Iterator

from bench.report.table.by_axis import AxisTable, Curve, Panel, Point
from bench.report.table.captions import name_measure
from bench.report.table.estimators import FRACTIONS
from bench.report.table.findings import capitalize, describe_worst
from bench.trial.format_names_and_units import format_range

MAX_READ_PANELS = 4
SAME = 0.1  # the relative change below which a value stays


def list_readings(table: AxisTable) -> Iterator[str]:
    """Yield a sentence for each of the first panels that has values."""
    panels = [panel for panel in table.panels[:MAX_READ_PANELS] if panel.has_values]
    # A projection has fewer digits than a sentence would give it
    panels = [panel for panel in panels if panel.is_measured]
    for panel in panels:
        text = _describe_lines(panel) if panel.has_lines else _describe_dots(table, panel)
        has_twin = sum(other.title == panel.title for other in panels) > 1
        topic = name_measure(panel.measure) if has_twin else panel.title
        yield f"{capitalize(topic)}: {text}."


def _describe_lines(panel: Panel) -> str:
    """Describe the lines that end highest and lowest. All others end between them."""
    first, *_, last = panel.x_values
    curves = [curve for curve in panel.curves if _list_measured(curve)]
    complete = [curve for curve in curves if (end := curve.at(last)) and end.cell.has_value]
    ordered = sorted(complete or curves, key=lambda it: -_list_measured(it)[-1].cell.value)
    outer = ordered[:1] + ordered[1:][-1:]
    span = f"{panel.x.format_tick(first)} to {panel.x.format(last)}"
    span = f"from {span} nodes" if panel.x.name == "n" else f"as {panel.x.words} goes from {span}"
    return f"{span}, {', and '.join(_describe_curve(panel, curve) for curve in outer)}"


def _list_measured(curve: Curve) -> list[Point]:
    return [point for point in curve.points if point.cell.has_value]


def _describe_curve(panel: Panel, curve: Curve) -> str:
    """Say how a curve changes, as in `Ring grows from 32 to 2,048 messages`."""
    points = _list_measured(curve)
    values = [point.cell.value for point in points]
    first, last = points[0].cell, points[-1].cell
    unit = "%" if panel.measure in FRACTIONS else f" {panel.measure.unit}"
    if max(values) - min(values) <= SAME * max(values):
        text = f"stays at {format_range(values, panel.measure.format)}{unit}"
    elif first.text == last.text:
        text = f"varies from {format_range(values, panel.measure.format)}{unit}"
    else:
        verb = "grows" if last.value > first.value else "falls"
        text = f"{verb} from {first.text} to {last.text}{unit}"
    ends = [point.x for point in (points[0], points[-1]) if point.x is not None]
    if ends and ends != [panel.x_values[0], panel.x_values[-1]]:
        text += f" (only at {' to '.join(map(panel.x.format, dict.fromkeys(ends)))})"
    return f"{curve.label} {text}"


def _describe_dots(table: AxisTable, panel: Panel) -> str:
    """Name the lowest and the highest value, and who failed."""
    rows = [(curve, point) for curve in panel.curves for point in _list_measured(curve)]
    rows.sort(key=lambda row: row[1].cell.value)
    ends = [_describe_dot(panel, *row) for row in rows[:1] + rows[1:][-1:]]
    text = f"from {' to '.join(ends)}" if len(ends) > 1 else ends[0]
    failed = [it for it in panel.sections if any(outcome.is_failure for outcome in it.outcomes)]
    return f"{text}; {describe_worst(table.results, failed[0])}" if failed else text


def _describe_dot(panel: Panel, curve: Curve, point: Point) -> str:
    words = [curve.label]
    if point.x is not None and panel.x.name != "algorithm":
        words.append(panel.x.describe(point.x))
    return f"{point.cell.quantity} ({', '.join(words)})"
