"""Compare the times in a run's scorecard with simulations, and with trials that run alone.

    python -m bench.tools.studies.link_delay [RUN]

Each trial is repeated with its own ids and seed. Without RUN, this takes the reference run, and rewrites
its summary by size in bench/docs/studies/accuracy.md. It needs an idle machine.
"""

import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from statistics import median

from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.run_trial import Simulate
from bench.report.data.grouping import pick, read_schedule
from bench.report.data.load import load_results
from bench.report.data.measures import DOWNTIME, LATENCY, Measure
from bench.report.data.results import Results
from bench.report.table.sections import Section
from bench.report.table.sheets import default_sheet, list_sheets
from bench.tools.docs.formatting import format_table, rewrite_section
from bench.trial.execution_record import Execution
from bench.trial.format_names_and_units import format_ms
from bench.trial.measure_row import make_row
from bench.trial.scenario import Scenario
from tests import ROOT

REFERENCE = ROOT / "results" / "reference"
PAGE = ROOT / "bench/docs/studies/accuracy.md"
GOAL = 0.05
Engine = Callable[[Scenario], Execution]


def choose_time(section: Section) -> Measure:
    return LATENCY if section.conditions.is_first else DOWNTIME


def repeat(results: Results, section: Section, engine: Engine) -> dict[str, float]:
    """Run the trials of a section again, one at a time, and return each algorithm's median time (s)."""
    schedule = read_schedule(results.metadata)
    trials = pick(results.finished, fault=section.conditions.name, n=section.n)
    times = {name: list[float]() for name in section.endings}
    for name, number in zip(trials["algorithm"], trials["trial"], strict=True):
        scenario = schedule.make(number).scenario
        row, _ = make_row(engine(scenario), scenario, "", number, 0, "")
        times[name].append(row.elect_s + row.agree_s if section.conditions.is_first else row.downtime_s)
    return {name: median(own) for name, own in times.items()}


def list_errors(section: Section, expected: dict[str, float]) -> dict[str, float]:
    """Return by which fraction each measured median exceeds the expected one."""
    return {name: cell.value / expected[name] - 1 for name, cell in section.columns[choose_time(section)].items()}


def list_rows(results: Results, section: Section, alone: Engine) -> Iterator[list[str]]:
    """Yield the measured times of a section, and those of both repetitions."""
    cells = section.columns[choose_time(section)].values()
    yield [f"**{section.conditions.heading}**", *(format_ms(cell.value) for cell in cells)]
    for label, engine in (("alone", alone), ("simulated", Simulate().run)):
        times = repeat(results, section, engine)
        errors = list_errors(section, times)
        yield [label, *(f"{format_ms(times[name])} ({error:+z.0%})" for name, error in errors.items())]


def describe_sizes(results: Results) -> Iterator[str]:
    """Yield for each size how many cells of its scorecard are within the goal of their simulation."""
    for sheet in list_sheets(results):
        errors = []
        for section in sheet.scorecard:
            errors += map(abs, list_errors(section, repeat(results, section, Simulate().run)).values())
        near = sum(error <= GOAL for error in errors)
        spread = f"median error {median(errors):.1%}, worst {max(errors):.0%}"
        yield f"- {sheet.n} nodes: {near} of {len(errors)} cells are within {GOAL:.0%} of the simulation; {spread}."


def compare(results: Results) -> str:
    """Return the comparison at the size of the overview, as Markdown."""
    sheet = default_sheet(list_sheets(results))
    with LauncherClient(results.metadata.settings.names) as pool:
        rows = [row for section in sheet.scorecard for row in list_rows(results, section, pool.run)]
    heads = [f"{sheet.n} nodes, ms", *map(sheet.label, sheet.list_algorithms(sheet.scorecard))]
    return format_table(heads, rows)


def store(summary: str) -> None:
    """Replace the summary in the manual."""
    rewrite_section(PAGE, "link-delay", f"{summary}\n")


if __name__ == "__main__":
    run = load_results(Path(sys.argv[1]) if sys.argv[1:] else REFERENCE).textbook.main
    by_size = "\n".join(describe_sizes(run))
    print(compare(run), by_size, sep="\n\n")
    if not sys.argv[1:]:
        store(by_size)
