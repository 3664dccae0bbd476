"""Gates: what `regress` prints of counts that nobody chose, read again: on the terminal, in Markdown and in JUnit XML."""

import io
import re
from collections import Counter
from collections.abc import Iterator
from contextlib import redirect_stdout
from pathlib import Path
from random import Random
from typing import NamedTuple
from unittest.mock import patch
from xml.etree import ElementTree

from bench.regress import main as regress
from bench.regress.baseline import IDENTITY_SUFFIX, Entry, Identity, write_baseline
from bench.regress.case_result import CaseResult
from bench.regress.gate import compare_case
from bench.regress.measurements import ExactMeasurement
from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.samples import CountSample, Mean
from bench.regress.stored_cases import read_cases
from bench.trial.row import SCHEMA
from tests.helpers.gate_results import compare_sampled_case
from tests.tools.fuzz_claims.places import stands_for

NAMES = ("bully", "ring", "raft")
ERROR = "Election: 6 sent, 3 by the theorem"
COUNT = r"[\d.]+"


class Case(NamedTuple):
    """A case of the gate, before and now. A mean is of trials that differ so little that any change shows."""

    algorithm: str = "bully"
    n: int = 4
    before: int | None = 12  # none if the baseline does not have it
    now: int | None = 12  # none if it does not exist any more
    is_wrong: bool = False  # by the theorem
    is_mean: bool = False

    @property
    def name(self) -> str:
        return f"{self.algorithm} {'under leader-crash' if self.is_mean else 'all'} n={self.n}"

    @property
    def has_grown(self) -> bool:
        return self.before is not None and (self.now or 0) > self.before

    @property
    def fails(self) -> bool:
        return self.is_wrong or self.has_grown

    @property
    def status(self) -> str:
        if self.fails:
            return "broken" if self.is_wrong else "worse"
        if self.before is None or self.now is None:
            return "gone" if self.now is None else "new"
        return "better" if self.now < self.before else "unchanged"


class Gate(NamedTuple):
    """All cases of a gate."""

    chosen: tuple[Case, ...]

    @property
    def cases(self) -> list[Case]:
        """With a mean of each algorithm that is as before. Without any, the baseline would be one of the first."""
        names = dict.fromkeys(case.algorithm for case in self.chosen)
        return [*self.chosen, *(Case(name, 9, 1, 1, is_mean=True) for name in names)]


class Said(NamedTuple):
    """All that the gate says."""

    code: int
    lines: list[str]
    markdown: list[str]
    junit: ElementTree.Element


def choose_gate(chance: Random) -> Gate:
    """A gate that nobody chose."""
    cases = list[Case]()
    for algorithm in chance.sample(NAMES, chance.randint(1, 3)):
        is_calm = chance.random() < 0.4
        for n in chance.sample((2, 3, 4, 5, 8), chance.randint(1, 4)):
            count = chance.randint(1, 2000)
            moved = max(1, round(count * chance.choice((0.5, 0.99, 1.01, 1.5, 3))))
            kind = "same" if is_calm else chance.choice(("same", "moved", "moved", "new", "gone", "wrong"))
            case = Case(algorithm, n, before=count, now=count)
            match kind:
                case "moved":
                    case = case._replace(now=moved)
                case "new":
                    case = case._replace(before=None)
                case "gone":
                    case = case._replace(now=None)
                case "wrong":
                    case = case._replace(is_wrong=True)
            is_mean = kind in ("same", "moved", "gone") and chance.random() < 0.3
            cases.append(case._replace(is_mean=is_mean))
    return Gate(tuple(cases))


# -- what it says --------------------------------------------------------------------------------


def make_sample(count: int) -> CountSample:
    """A sample of trials that all take as many messages."""
    counts = {"Election": Mean(count, 0.0), "Election after start": Mean(count, 0.0)}
    return CountSample(100, counts)


def run_cases(gate: Gate, known: dict[str, Entry]) -> Iterator[CaseResult]:
    """The outcome of each case as the gate compares it."""
    for case in gate.cases:
        if case.now is None:
            continue
        if case.is_mean:
            before = known[case.name]
            assert isinstance(before, CountSample)
            situation = SampledCase(case.algorithm, case.n, "leader-crash")
            yield compare_sampled_case(case.algorithm, situation, before, make_sample(case.now), limit=8)
            continue
        wrong = [ERROR] if case.is_wrong else []
        name = case.name.removeprefix(case.algorithm)
        measured = ExactMeasurement(name=name, messages=case.now, wrong=wrong, proven=False, when="an election")
        yield compare_case(measured, read_cases(case.algorithm, case.algorithm, known))


def hear(gate: Gate, folder: Path) -> Said:
    """Let the gate judge the cases, and keep all that it says."""
    known = dict[str, Entry]()
    for case in gate.cases:
        if case.before is not None:
            known[case.name] = make_sample(case.before) if case.is_mean else case.before
        known[case.algorithm + IDENTITY_SUFFIX] = Identity((), schema=SCHEMA)
    baseline, markdown, junit = (folder / name for name in ("baseline.json", "gate.md", "gate.xml"))
    write_baseline(baseline, known)
    names = ",".join(dict.fromkeys(case.algorithm for case in gate.cases))
    with (
        patch.object(regress, "run_gate", lambda _, entries, *__: run_cases(gate, entries)),
        redirect_stdout(io.StringIO()) as told,
    ):
        code = regress.run_and_judge(
            names, str(baseline), False, str(junit), None, str(markdown), quiet=False, exit_first=False, verbose=True
        )
    return Said(
        code=code,
        lines=told.getvalue().splitlines(),
        markdown=markdown.read_text().splitlines(),
        junit=ElementTree.parse(junit).getroot(),
    )


# -- whether it is true --------------------------------------------------------------------------


def doubt_gate(gate: Gate, said: Said) -> Iterator[tuple[str, str]]:
    """What is wrong in the words of the gate: a reason, and the words."""
    if said.code != any(case.fails for case in gate.cases):
        yield "the exit code is wrong", str(said.code)
    yield from doubt_moves(gate, said.lines)
    yield from doubt_algorithms(gate, said.lines)
    yield from doubt_totals(gate.cases, said.lines[-1])
    yield from doubt_headline(gate, said.markdown)
    yield from doubt_table(gate, said.markdown)
    yield from doubt_junit(gate, said.junit)


def doubt_moves(gate: Gate, lines: list[str]) -> Iterator[tuple[str, str]]:
    """Doubts about the lines that each say of one case how its count has changed."""
    cases = {case.name: case for case in gate.cases}
    named = {"WORSE": set[str](), "moved": set[str]()}
    for line in lines:
        if found := re.match(r"(WORSE|moved) (.+ n=\d+): (.+)", line):
            word, name, change = found.groups()
            named[word].add(name)
            if not is_move(change, cases[name]):
                yield "it moved in another way", line
    if named["WORSE"] != {case.name for case in gate.cases if case.has_grown}:
        yield "others got worse", str(named["WORSE"])
    if named["moved"] != {case.name for case in gate.cases if case.status == "better"}:
        yield "others moved", str(named["moved"])


def is_move(text: str, case: Case) -> bool:
    """Whether a count moved as it is said."""
    if case.now is None or case.before is None:
        return False
    found = re.match(rf"({COUNT}) -> ({COUNT})(?: Election)?, ([+-]{COUNT}) %", text)
    share = 100 * (case.now / case.before - 1)
    if mean := re.match(rf"Election: ({COUNT}) sent, ({COUNT}) in the baseline, ([+-]{COUNT}) %", text):
        return all(map(stands_for, mean.groups(), (case.now, case.before, share)))
    return bool(found) and all(map(stands_for, found.groups(), (case.before, case.now, share)))


def doubt_algorithms(gate: Gate, lines: list[str]) -> Iterator[tuple[str, str]]:
    """Doubts about the lines that each count the cases of one algorithm."""
    for line in lines:
        if found := re.match(r"(?:FAIL|ok  ) (\w+): \d", line):
            yield from doubt_totals([case for case in gate.cases if case.algorithm == found[1]], line)


def doubt_totals(cases: list[Case], line: str) -> Iterator[tuple[str, str]]:
    """Doubts about a line that counts cases by their status."""
    told = Counter({word.removesuffix("s"): int(count) for count, word in re.findall(r"(\d+) ([a-z]+)", line)})
    if told != Counter(case.status for case in cases) + Counter(case=len(cases)):
        yield "another number of cases", line


def doubt_headline(gate: Gate, markdown: list[str]) -> Iterator[tuple[str, str]]:
    """Doubts about the beginning of the summary: the totals, and the first failure.

    That is a broken case, or else one of a main election, as all means here are; and of these the smallest.
    """
    yield from doubt_totals(gate.cases, markdown[0])
    ranks = {case.name: (not case.is_wrong, not case.is_mean, case.n) for case in gate.cases if case.fails}
    found = re.search(r"^Start with (.+? n=\d+):", "\n".join(markdown), re.MULTILINE)
    if ranks.get(found and found[1]) != min(ranks.values(), default=None):
        yield "another case is smaller", str(found)


def doubt_table(gate: Gate, markdown: list[str]) -> Iterator[tuple[str, str]]:
    """Doubts about the table of the summary, which lists the cases that fail or have moved."""
    cases = {case.name: case for case in gate.cases}
    listed = set[str]()
    for line in markdown:
        if not line.startswith("| "):
            continue
        name, before, now, *_ = line.strip("| ").split(" | ")
        if name not in cases:
            continue  # the head of the table
        listed.add(name)
        if cases[name].is_mean:
            now, _, _ = now.partition(" (")  # a note on its trials
        if before != write_count(cases[name].before) or now != write_count(cases[name].now):
            yield "the summary has other counts", name
    changed = {case.name for case in gate.cases if case.status not in ("new", "unchanged")}
    if not listed <= changed or len(listed) < min(len(changed), 5):
        yield "the summary lists others", str(listed)


def write_count(count: int | None) -> str:
    return "—" if count is None else str(count)


def doubt_junit(gate: Gate, junit: ElementTree.Element) -> Iterator[tuple[str, str]]:
    """Doubts about the file in which each case is a test."""
    failing = {case.name for case in gate.cases if case.fails}
    failures = {element.get("name") for element in junit if element.find("failure") is not None}
    if failures != failing or junit.get("failures") != str(len(failing)):
        yield "other tests fail", str(failures)
    skipped = {element.get("name") for element in junit if element.find("skipped") is not None}
    if skipped != {case.name for case in gate.cases if case.status in ("gone", "new")}:
        yield "other tests are skipped", str(skipped)
