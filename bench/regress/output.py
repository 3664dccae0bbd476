"""Print the gate's conclusion on the terminal, up to its last line."""

from collections.abc import Iterable, Iterator, Sequence
from pathlib import Path

import click

from bench._support.shell_commands import format_command
from bench._support.text_files import escape_controls
from bench._support.text_tables import print_table
from bench.regress.baseline import BASELINE
from bench.regress.case_lines import FAILING, describe_case, first_by_algorithm, select_cases
from bench.regress.case_result import CaseResult, Status
from bench.regress.conclusion import Conclusion
from bench.regress.growth import fit_growth, show_growth
from bench.regress.judge import can_accept
from bench.regress.show_side_by_side import list_changes
from bench.regress.verdict_table import tabulate_verdict
from bench.trial.undeclared_knowledge import add_knowledge_hint


def print_conclusion(conclusion: Conclusion, names: Iterable[str], verbose: bool) -> None:
    """Print the table, a case for each way to deviate, and the warnings.

    The table has the algorithms that are named or have changed. If `verbose`, every case comes
    first, and how the counts grow with n.
    """
    results = conclusion.results
    if verbose:
        for result in results:
            click.echo(describe_case(result))
        if growths := fit_growth(results):
            show_growth(growths)
    if table := tabulate_verdict(results, names):
        print_table(table)
    for line in list_deviations(results):
        click.echo(line)
    for warning in conclusion.warnings:
        click.echo(escape_controls(warning).replace("\n", " "))


def list_deviations(results: Sequence[CaseResult]) -> Iterator[str]:
    """Describe the first failure of each algorithm; of the others, a case of each odd status."""
    failing = first_by_algorithm(results, *FAILING)
    for result in failing:
        line = describe_case(result, brief=True)
        yield add_knowledge_hint(line, result.algorithm) if result.wrong else line
    failed = {result.algorithm for result in failing}
    passing = [result for result in results if result.algorithm not in failed]
    for status in (Status.INVALID, Status.BETTER, Status.GONE):
        for result in first_by_algorithm(passing, status):
            yield describe_case(result, brief=True)


def print_next_steps(path: Path, results: Sequence[CaseResult]) -> None:
    """Print how to look into each algorithm's failure, and the options that accept the failures."""
    failing = first_by_algorithm(results, *FAILING)
    for result in failing:
        print_source_changes(result.algorithm, path, result)
    broken = select_cases(results, Status.BROKEN)
    if failing and can_accept(broken) and not any(it.move.has_bug for it in failing):
        aim = "record a known failure" if any(it.defects for it in broken) else "accept this"
        click.echo(f"to {aim} in {path}, add: --update --because 'REASON'")


def print_source_changes(name: str, path: Path, first: CaseResult) -> None:
    """Print the commits since the baseline, and the command that shows their effect."""
    if not name:  # the result stands for all cases that did not run on real processes
        return
    changes = list_changes(name, path)
    if changes:
        click.echo(f"{name} has changed since {path} was written: {'; '.join(changes[:3])}")
    if first.violation and first.violation.rerun:
        click.echo(f"run this election: {first.violation.rerun}")
    elif first.measured.when:
        click.echo(f"see such an election before and now: {format_show_command(first, path)}")


def format_show_command(result: CaseResult, path: Path) -> str:
    """Return the `--show` command for a case and the baseline at `path`."""
    words: list[object] = ["-a", result.algorithm]
    if path != BASELINE:
        words += ["--baseline", path]
    return format_command("regress", *words, "--show", result.name)
