"""Run `regress`, the gate on message complexity. It compares counts and ignores times.

A count that does not depend on the schedule must equal the closed form. Other counts are compared
with the baseline: seed by seed (`sampled`), and in the worst case.
"""

import os
from collections.abc import Callable, Iterable, Iterator, Sequence
from pathlib import Path
from typing import NamedTuple, TextIO

import click

from algorithms import ALGORITHMS
from bench._support.text_files import check_reachable, check_writable
from bench._support.verdict_output import conclude, note_missing_parity
from bench.errors import BadInputError
from bench.oracle.theorem_check import sends_only_heartbeats
from bench.regress.baseline import (
    BASELINE,
    OWN_BASELINE,
    Baseline,
    algorithm_label,
    read_stored,
)
from bench.regress.baseline_identity import Matched, match_algorithms
from bench.regress.baseline_update import can_update, update_baseline
from bench.regress.case_lines import describe_case
from bench.regress.case_result import CaseResult
from bench.regress.ci_files import (
    case_as_json,
    list_warnings,
    write_gate_junit,
    write_gate_summary,
    write_smaller_is_better,
)
from bench.regress.complexity_limits import Budget, list_unchecked_classes, parse_budget
from bench.regress.conclusion import (
    Conclusion,
    conclude_comparison,
    warn_of_notes,
    warn_of_setbacks,
)
from bench.regress.gate import find_missing_cases, run_gate
from bench.regress.judge import accept_failures
from bench.regress.output import print_conclusion, print_next_steps
from bench.regress.renewal import Renewal, renew_entries
from bench.regress.show_side_by_side import format_side_by_side
from bench.regress.stored_cases import read_cases
from bench.runs.added_algorithms import load_added
from bench.runs.engine_registry import load_algorithms
from bench.runs.parse_options import read_algorithms
from bench.trial.scenario import find_algorithm

Writer = Callable[[Path, Conclusion], None]


class Options(NamedTuple):
    """The options that decide which cases run, and what becomes of the baseline."""

    names: tuple[str, ...]  # of the algorithms
    path: Path  # of the baseline
    budget: Budget | None
    update: bool
    because: str | None
    exit_first: bool


# One argument for each option of the command
def run_and_judge(  # noqa: PLR0913
    algorithms: str | None,
    baseline: str | None,
    update: bool,
    junit: str | None,
    bench_json: str | None,
    markdown: str | None,
    quiet: bool,
    exit_first: bool,
    verbose: bool = False,
    because: str | None = None,
    show: str | None = None,
    max_messages: str | None = None,
    as_json: TextIO | None = None,
) -> int:
    """Run the gate, write the requested files, print failures, and return the exit code."""
    path = Path(baseline or BASELINE)
    if show is not None:
        if as_json is not None:
            raise BadInputError("--json: --show prints an election and no verdict; leave one out")
        return show_case(show, algorithms, path)

    # Validate all options before the work begins
    names = read_names(algorithms)
    budget = None if max_messages is None else parse_budget(max_messages)
    files = choose_files(junit, bench_json, markdown)
    check_baseline_path(path, bool(baseline), update)
    options = Options(names, path, budget, update, because, exit_first)
    check_combination(options)
    stored = read_stored(path)
    matched = match_algorithms(stored, path, names, update)
    matched.baseline.check_no_conflict(path, matched.labels, update)

    renewal = judge_algorithms(options, matched)
    conclusion = finish_gate(options, stored, matched, renewal)
    # Before any output, because its reader may be gone
    for write, file in files:
        write(file, conclusion)
    print_conclusion(conclusion, () if quiet else names, verbose)
    if not update:
        print_next_steps(path, conclusion.results)
    cases = [*map(case_as_json, conclusion.results)]
    code = conclude(conclusion.verdict, as_json, warnings=list_warnings(conclusion), cases=cases)
    if conclusion.refusal:
        raise BadInputError(f"--baseline: {conclusion.refusal}")
    return code


# -- options -------------------------------------------------------------------------------------


def read_names(algorithms: str | None) -> tuple[str, ...]:
    """Load the algorithms to check, and return their names.

    By default, those are the built-in ones, and those that a user has added to `algorithms/`.
    """
    if algorithms:
        return tuple(load_algorithms(read_algorithms(algorithms)))
    added = load_added()
    if added.problems:
        raise BadInputError(added.problems[0])
    return (*ALGORITHMS, *load_algorithms(added.names))


def check_combination(options: Options) -> None:
    """Reject options that contradict each other."""
    if options.update and options.exit_first:
        raise BadInputError("--update: the baseline needs every case; leave out --exitfirst")
    if options.because is not None and not options.update:
        raise BadInputError("--because: this explains what --update writes; give both")


def choose_files(
    junit: str | None, bench_json: str | None, markdown: str | None
) -> list[tuple[Writer, Path]]:
    """Return each requested output file with its writer, after checking it is writable."""
    files = list[tuple[Writer, Path]]()
    for option, name, write in (
        ("junit", junit, write_gate_junit),
        ("bench-json", bench_json, write_smaller_is_better),
        ("markdown", markdown, write_gate_summary),
    ):
        # Outside a CI job, "$GITHUB_STEP_SUMMARY" is empty
        if name:
            check_writable(option, Path(name))
            files.append((write, Path(name)))
    return files


def check_baseline_path(path: Path, is_given: bool, update: bool) -> None:
    """Reject a baseline that cannot be written, or that is missing though named or in CI."""
    check_reachable("baseline", path)
    is_lost = is_given and not path.absolute().parent.is_dir()
    if update or is_lost:
        # An update creates the default directory if it is missing, but no other
        is_created = not is_given and not path.parent.exists()
        check_writable("baseline", path.parent if is_created else path)
    elif not path.exists() and (is_given or in_ci()):
        raise BadInputError(f"--baseline: there is no file {str(path)!r}; --update writes one")


def in_ci() -> bool:
    """Return whether this runs in CI, where nobody reads warnings."""
    return os.environ.get("CI", "").lower() not in ("", "0", "false")


# -- running and judging -------------------------------------------------------------------------


def judge_algorithms(options: Options, matched: Matched) -> Renewal:
    """Return the verdict on each case, and the entries that `--update` may write."""
    stored, labels = matched.baseline, matched.labels
    is_own = options.path.resolve() == OWN_BASELINE
    running = run_gate(labels, stored.entries, options.budget, options.update, is_own)
    if not options.because:
        running = print_first_failures(running)
    results = collect_results(running, options.exit_first)
    if not (options.exit_first and results[-1].fails):
        results += find_missing_cases(stored, labels, results)
    if not (options.update and can_update(results, options.because)):
        return Renewal(results, {})
    results, entries = renew_entries(results, renews_all=bool(options.because))
    return Renewal(accept_failures(results, options.because), entries)


def finish_gate(
    options: Options, stored: Baseline, matched: Matched, renewal: Renewal
) -> Conclusion:
    """Rewrite the baseline or compare the results with it, and return the conclusion."""
    if options.update:
        conclusion = update_baseline(options.path, stored, matched, renewal, options.because)
    else:
        is_renamed = matched.baseline.entries != stored.entries
        conclusion = conclude_comparison(options.path, matched, renewal.results, is_renamed)
    warnings = [
        *warn_of_notes(renewal.results),
        *warn_of_setbacks(renewal.results),
        *matched.notes,
        *warn_of_unchecked(options.names, options.budget),
        *conclusion.warnings,
    ]
    verdict = conclusion.verdict
    if any(name in ALGORITHMS for name in options.names):
        verdict = note_missing_parity(verdict)
    return conclusion._replace(verdict=verdict, warnings=warnings)


def print_first_failures(running: Iterable[CaseResult]) -> Iterator[CaseResult]:
    """Yield the results, and print the first failure of each algorithm at once, as progress."""
    failed = set[str]()
    for result in running:
        yield result
        if result.fails and result.algorithm not in failed:
            failed.add(result.algorithm)
            click.echo(f"so far: {describe_case(result, brief=True)}", err=True)


def collect_results(running: Iterable[CaseResult], exit_first: bool) -> list[CaseResult]:
    """Run the gate to its end, or to the first failure if `exit_first`."""
    results = list[CaseResult]()
    for result in running:
        results.append(result)
        if exit_first and result.fails:
            break
    return results


def warn_of_unchecked(names: Sequence[str], budget: Budget | None) -> Iterator[str]:
    """Name the limits that the gate could not check."""
    for name in names:
        if budget is not None and sends_only_heartbeats(find_algorithm(name)):
            yield f"not checked: the budget of {name}, which sends nothing but heartbeats"
        for text in list_unchecked_classes(name):
            yield f"not checked: {text} of {name}, which is not a formula in n, m and D"


# -- one election, before and now ----------------------------------------------------------------


def show_case(case: str, algorithms: str | None, path: Path) -> int:
    """Print an election of a case at the baseline's revision and now."""
    label = algorithm_label(case)
    names = read_names(algorithms or label)
    stored, labels, _ = match_algorithms(read_stored(path), path, names, update=False)
    algorithm = next((name for name, theirs in labels.items() if theirs == label), "")
    try:
        worst = read_cases(algorithm, label, stored.entries).worst
        lines = format_side_by_side(algorithm, case.removeprefix(label), path, worst)
    except ValueError:
        unknown = f"there is no case {case!r}; write one as the gate prints it"
        raise BadInputError(f"--show: {unknown}") from None
    for line in lines:
        click.echo(line)
    return 0
