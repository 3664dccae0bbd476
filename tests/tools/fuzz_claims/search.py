"""Search: looks for claims that the rows refute, and makes the run of each smaller, until it fits into a test."""

import traceback
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import count, product
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory
from typing import NamedTuple

from bench.commands.run import RunVerdict
from bench.errors import BadInputError
from bench.report.compare.compare import compare_results
from bench.report.compare.comparison import Comparison
from bench.report.compare.output import describe_changes
from bench.report.compare.paired_cells import overlay_runs
from bench.report.data.load import load_results
from bench.report.data.measures import LATENCY, MESSAGES
from bench.report.data.results import Results
from bench.report.narrative.run_metadata import format_unfinished
from bench.report.systems import recipe_rating as recipes
from bench.report.systems.advice import answer_service
from bench.report.systems.failover_matrix import list_matrices
from bench.report.table.baseline import Baseline
from bench.report.table.sections import list_sections
from bench.runs.storage.reader import read_rows
from tests.tools.fuzz_claims.chosen import choose_run
from tests.tools.fuzz_claims.doubts import Bar, Ended, Laid, Scored, Unfinished, doubt, doubt_change
from tests.tools.fuzz_claims.gates import Gate, choose_gate, doubt_gate, hear
from tests.tools.fuzz_claims.made import Group, Run, write
from tests.tools.fuzz_claims.printed import list_printed
from tests.tools.fuzz_claims.rows import Row, read

recipes.STORED_SYSTEMS = Path("nowhere")  # an answer from another run could not be held against these rows

MOST_TRIES = 200  # smaller runs that are examined for a finding


class Finding(NamedTuple):
    """Something that a report says, and that its rows refute."""

    claim: str  # its kind
    reason: str
    said: str
    run: Run | Gate

    @property
    def kind(self) -> tuple[str, str]:
        return self.claim, self.reason


def list_claims(folder: Path) -> Iterator[tuple[str, object]]:
    """All that is said of a run: the sentence and a claim in it."""
    ended = Ended(RunVerdict(read_rows(folder)).no_valid_trial_reason() or "")
    yield f"exit code {int(bool(ended.nothing))}: {ended.nothing}", ended
    results = load_results(folder)
    yield "the warning", Unfinished(format_unfinished(results))
    if not results.systems.trials.empty:
        answer = answer_service(results)
        for claim in answer.claims:
            yield answer.sentence, claim
    yield from list_cells(results.textbook)
    for matrix in list_matrices(results.systems):
        for claim in matrix.claims:
            yield matrix.winner, claim
    yield from list_printed(results)


def list_cells(book: Results) -> Iterator[tuple[str, Bar | Scored]]:
    """What the table says of algorithms."""
    for section in list_sections(book):
        election = section.conditions
        for name, ending in section.endings.items():
            said = f"{section.conditions.heading}, {section.n} nodes: {name}"
            is_best = any(column[name].is_best for column in section.columns.values())
            yield said, Scored(name, election.name, section.n, ending.outcome.value, is_best)
            for measure, columns in ((MESSAGES, ("messages",)), (LATENCY, ("elect_s", "agree_s"))):
                value = section.columns[measure][name].value
                yield said, Bar(name, election.fault, election.beats, section.n, columns, value, ending.trials)


def list_changes(folder: Path, older: Path) -> Iterator[tuple[str, Comparison | Laid]]:
    """All that is said of a run beside an older one."""
    results = load_results(folder)
    past = load_results(older)
    with suppress(BadInputError):  # it compares nothing, and says so
        found = compare_results(past, results)
        yield "\n".join(describe_changes(found)), found
    with suppress(BadInputError):
        book = overlay_runs(results, past).textbook
        if book.before is None or book.trials.empty or book.before.finished.empty:
            return
        baseline = Baseline(book.before)
        for section in list_sections(book.main):
            for name, measure in product(section.endings, section.scored):
                if was := baseline.compare(section, name, section.columns[measure][name]):
                    yield f"{section.n} nodes: {name} {was}", Laid(name, section.conditions.fault, section.n)


def examine(run: Run | Gate, examined: Counter[str] | None = None) -> Iterator[Finding]:
    """What is wrong in the reports of a run; it counts the claims that it has `examined`, by kind."""
    examined = Counter() if examined is None else examined
    if isinstance(run, Gate):
        yield from examine_gate(run, examined)
        return
    with TemporaryDirectory(prefix="doubt-") as parent:
        folder = Path(parent) / "made"
        rows = read(*write(folder, run))
        before = list[Row]()
        try:
            for said, claim in list_claims(folder):
                examined[type(claim).__name__] += 1
                for reason in doubt(claim, rows):
                    yield Finding(type(claim).__name__, reason, said, run)
            if run.before:
                older = Path(parent) / "older"
                before = read(*write(older, Run(run.before)))
                for said, claim in list_changes(folder, older):
                    examined[type(claim).__name__] += 1
                    for reason in doubt_change(claim, before, rows):
                        yield Finding(type(claim).__name__, reason, said, run)
        except Exception as error:  # a report that breaks says nothing at all
            yield Finding("error", type(error).__name__, traceback.format_exc(limit=-3), run)


def examine_gate(gate: Gate, examined: Counter[str]) -> Iterator[Finding]:
    """What is wrong in the words of a gate."""
    with TemporaryDirectory(prefix="doubt-") as folder:
        said = hear(gate, Path(folder))
    examined["Gate"] += len(said.lines)
    for reason, words in doubt_gate(gate, said):
        yield Finding("Gate", reason, words, gate)


def choose(chance: Random) -> Run | Gate:
    """What to examine next."""
    return choose_gate(chance) if chance.random() < 0.1 else choose_run(chance)


def search(seed: int, until: Callable[[int], bool], examined: Counter[str] | None = None) -> Iterator[Finding]:
    """Each kind of finding once, as small as it gets, until enough runs were examined."""
    known = set[tuple[str, str]]()
    for number in count():
        if until(number):
            return
        for finding in examine(choose(Random(f"{seed}/{number}")), examined):
            if finding.kind not in known:
                known.add(finding.kind)
                yield shrink(finding)


# -- smaller runs --------------------------------------------------------------------------------


def shrink(finding: Finding) -> Finding:
    """The same finding in the smallest run that is found soon by leaving things out."""
    smaller = True
    tries = 0
    while smaller:
        smaller = False
        for run in list_smaller(finding.run):
            tries += 1
            if tries > MOST_TRIES:
                return finding
            found = next((other for other in examine(run) if other.kind == finding.kind), None)
            if found:
                finding = found
                smaller = True
                break
    return finding


def list_smaller(run: Run | Gate) -> Iterator[Run | Gate]:
    """Runs with less in them: first those that lack most."""
    if isinstance(run, Gate):
        for place in range(len(run.chosen) if len(run.chosen) > 1 else 0):
            yield Gate(run.chosen[:place] + run.chosen[place + 1 :])
        return
    usual = Run(())
    for name in run._fields[1:]:
        if getattr(run, name) != getattr(usual, name):
            yield run._replace(**{name: getattr(usual, name)})
    for side in ("groups", "before"):
        groups = getattr(run, side)
        size = len(groups) // 2
        while size:
            for begin in range(0, len(groups), size):
                yield run._replace(**{side: groups[:begin] + groups[begin + size :]})
            size //= 2
        for place, group in enumerate(groups):
            for less in list_simpler(group):
                yield run._replace(**{side: (*groups[:place], less, *groups[place + 1 :])})


def list_simpler(group: Group) -> Iterator[Group]:
    """Groups with fewer trials, or with one value that is the usual one."""
    usual = Group()
    # What makes it a real system: without one of them it would be nothing that exists
    kept = {"trials", "algorithm", "engine", "detector"} if group.engine == "systems" else {"trials"}
    for name in group._fields:
        if name not in kept and getattr(group, name) != getattr(usual, name):
            yield group._replace(**{name: getattr(usual, name)})
    for trials in (1, group.trials // 2, group.trials - 1):
        if 0 < trials < group.trials:
            yield group._replace(trials=trials, two=min(group.two, trials))
