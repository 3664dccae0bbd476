"""Say what happened while the leader was isolated, from the cells of that failure pattern."""

from bench.report.data.results import Results
from bench.report.table.entries import Entries
from bench.report.table.grids import Entry, Tone
from bench.report.table.outcomes import BEFORE_FAULT, Ending, Outcome
from bench.report.table.pattern_cells import SYMPTOMS, PatternCell, Property, measure_section
from bench.report.table.sections import Section, list_sections
from bench.trial.format_names_and_units import format_trial_counts


def list_isolations(results: Results) -> list[Section]:
    """List the sections that isolate the leader: first the longest on the least disturbed links."""

    def order(section: Section) -> tuple[int, float]:
        fault = section.conditions.spec
        return len(fault.link_faults), -fault.interruption_s

    sections = [it for it in list_sections(results) if it.conditions.spec.isolates_leader]
    return sorted(sections, key=order)


def split_heading(section: Section) -> tuple[str, str]:
    """Return both lines of the heading, as in `leader isolated` and `for 1 s, worst trial`."""
    title, has_length, length = section.short_title.partition(" for ")
    return title, f"for {length}, worst trial" if has_length else "worst trial"


def list_outcomes(results: Results, section: Section) -> Entries:
    """Return the outcome of each algorithm, with the longest time that it had two leaders."""
    cells = measure_section(section, section.time)
    return {
        name: _format_outcome(cells[Property.UNIQUENESS][name], ending)
        for name, ending in section.endings.items()
    }


def _format_outcome(overlap: PatternCell, ending: Ending) -> Entry:
    lines = []
    if overlap.mark:
        outcome = Outcome.SPLIT_BRAIN if overlap.is_failure else Outcome.STALE_LEADER
        unit = "" if overlap.length is None else " ms"
        lines.append(f"{outcome.value}, {overlap.text}{unit}")
        if 0 < overlap.marked < overlap.trials:
            lines.append(f"in {overlap.marked:,} of {overlap.trials:,}")
        elif not overlap.marked:
            lines.append(BEFORE_FAULT)
    lines += [ending.describe(it) for it in ending.symptoms if it in SYMPTOMS[Property.TERMINATION]]
    tooltip = _format_tooltip(ending)
    if not lines:
        text = Outcome.ONE_LEADER.value if overlap.is_tested else overlap.text
        return Entry(text, tooltip=tooltip)
    first, *others = lines
    tone = Tone.FAILURE if ending.is_wrong else Tone.PLAIN
    return Entry(first, tone, "\n".join(others), tooltip)


def _format_tooltip(ending: Ending) -> str:
    """Say how many trials are behind the worst one, and what they had."""
    parts = [
        f"worst of {format_trial_counts([ending.trials])}",
        *map(ending.describe, ending.notable),
    ]
    if ending.overlap_s > 0:
        parts.append(f"median time with two leaders {ending.format_ms(ending.overlap_s)} ms")
    return "; ".join(parts)
