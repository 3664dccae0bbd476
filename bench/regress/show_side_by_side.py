"""Show one election side by side: at the baseline's git revision, and now (`--show`)."""

import inspect
import subprocess
import sys
import tarfile
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from io import BytesIO
from itertools import chain, takewhile, zip_longest
from pathlib import Path
from shutil import get_terminal_size
from tempfile import TemporaryDirectory
from typing import NamedTuple

import msgspec

from bench._support.plural import pluralize
from bench.engines.simulate.recording import record
from bench.regress.exact_cases import count_by_kind, make_cases
from bench.regress.exact_checks import check_detection, check_recovery
from bench.regress.sampled.cases import parse_case_name
from bench.regress.sampled.mean_comparison import INITIAL_TRIALS
from bench.trace.narration import describe_events
from bench.trial.execution_record import EventKind
from bench.trial.scenario import Scenario, find_algorithm, is_program

MAX_COLUMN_WIDTH = 76  # characters
MAX_SHOWN_EVENTS = 40
CONTEXT_EVENTS = 3  # that are shown before the first difference

# -- git history ---------------------------------------------------------------------------------


def git_output(folder: Path, *words: str) -> bytes:
    """Run git in `folder` and return its output, which is empty if git fails."""
    command = ["git", "-C", str(folder), *words]
    try:
        return subprocess.run(command, capture_output=True, check=False).stdout
    except OSError:
        return b""


def source_file(algorithm: str) -> Path:
    """Return the source file of an algorithm."""
    if is_program(algorithm):
        return Path(algorithm).resolve()
    return Path(inspect.getfile(find_algorithm(algorithm))).resolve()


def find_baseline_revision(baseline: Path) -> str | None:
    """Return the last commit that changed the baseline, or None if none did."""
    folder = baseline.resolve().parent
    revision = git_output(folder, "log", "-1", "--format=%h", "--", baseline.name)
    return revision.decode().strip() or None


def list_changes(algorithm: str, baseline: Path) -> list[str]:
    """List the changes to an algorithm's file since the baseline was committed.

    Uncommitted changes come first, then commits, newest first.
    """
    revision = find_baseline_revision(baseline)
    source = source_file(algorithm)
    if revision is None:
        return []
    since = f"{revision}..HEAD"
    commits = git_output(source.parent, "log", "--format=%h %s", since, "--", source.name)
    changes = commits.decode().splitlines()
    if git_output(source.parent, "status", "--porcelain", "--", source.name):
        changes.insert(0, "changes that are not committed yet")
    return changes


@contextmanager
def baseline_version(algorithm: str, baseline: Path) -> Iterator[str | None]:
    """Yield the name of the algorithm at the baseline's revision, or None if git lacks it.

    The file is extracted into a temporary directory, together with its siblings.
    """
    source = source_file(algorithm)
    revision = find_baseline_revision(baseline)
    packed = git_output(source.parent, "archive", revision) if revision else b""
    with TemporaryDirectory() as folder:
        if packed:
            with tarfile.TarFile(fileobj=BytesIO(packed)) as archive:
                # Python has filters since 3.11.4
                archive.extraction_filter = getattr(tarfile, "data_filter", None)
                archive.extractall(folder)
        old = Path(folder, source.name)
        if not old.exists():
            yield None
        elif is_program(algorithm):
            yield str(old)
        else:
            yield f"{old}:{find_algorithm(algorithm).__name__}"
        # Another module may have the same name
        sys.modules.pop(old.stem, None)


# -- two elections -------------------------------------------------------------------------------


class Election(NamedTuple):
    """A simulated election."""

    lines: list[str]  # one for each event
    sent: Counter[str]  # messages by type


def format_side_by_side(algorithm: str, case: str, baseline: Path) -> Iterator[str]:
    """Yield an election of a case in two columns: at the baseline's revision, and now.

    It begins at their first difference. Of a sampled case, the election is shown whose count rose
    most. If git has no earlier version, only the current election is shown.

    Raises:
        ValueError: if there is no such case.
    """
    scenarios = case_scenarios(algorithm, case)
    with baseline_version(algorithm, baseline) as former:
        if former is None:
            name = source_file(algorithm).name
            yield f"now (git has no {name} of the time when {str(baseline)!r} was written)"
            yield from format_excerpt(list_events(scenarios[0]), 0)
            return
        pairs = [
            (
                list_events(msgspec.structs.replace(scenario, algorithm=former)),
                list_events(scenario),
            )
            for scenario in scenarios
        ]
    revision = find_baseline_revision(baseline)
    differing = [(then, now) for then, now in pairs if then != now]
    if not differing:
        yield f"now (the same at {revision}, the last commit of {str(baseline)!r} in this clone)"
        yield from format_excerpt(pairs[0][1], 0)
        return
    then, now = max(differing, key=lambda pair: pair[1].sent.total() - pair[0].sent.total())
    same = len(list(takewhile(lambda both: both[0] == both[1], zip_longest(then.lines, now.lines))))
    start = max(0, same - CONTEXT_EVENTS)
    terminal = get_terminal_size((160, 24)).columns
    width = min(MAX_COLUMN_WIDTH, (terminal - 3) // 2)
    lefts = [f"before ({revision})", *format_excerpt(then, start)]
    for left, right in zip_longest(lefts, ["now", *format_excerpt(now, start)], fillvalue=""):
        yield f"{left[:width]:{width}}   {right[:width]}".rstrip()


def format_excerpt(election: Election, start: int) -> Iterator[str]:
    """Yield the counts of an election, and some of its events from number `start` on."""
    yield ", ".join(f"{number} {kind}" for kind, number in election.sent.items())
    if start:
        yield f"... {pluralize(start, 'event')} alike"
    end = start + MAX_SHOWN_EVENTS
    yield from election.lines[start:end]
    if rest := election.lines[end:]:
        yield f"... and {pluralize(len(rest), 'more event')}"


def case_scenarios(algorithm: str, case: str) -> list[Scenario]:
    """Return the one scenario of an exact case, or the initial trials of a sampled case."""
    if " under " in case:
        situation = parse_case_name(algorithm, case)
        return [situation.scenario(rep) for rep in range(INITIAL_TRIALS)]
    parity = chain(check_recovery(algorithm), check_detection(algorithm))
    for name, scenario in chain(make_cases(algorithm), ((it.name, its) for it, its in parity)):
        if name == case and scenario:
            return [scenario]
    raise ValueError(case)


def list_events(scenario: Scenario) -> Election:
    """Simulate an election, and describe its events."""
    execution, events = record(scenario)
    lines = []
    for event, words in describe_events(events, scenario.ids):
        if event.what not in (EventKind.RECEIVE, EventKind.TIMER):
            where = ""
            if event.node >= 0:
                where = f"node {scenario.ids[event.node]} "
            lines.append(f"{event.time / 1e6:8.3f} ms  {where}{words}")
    return Election(lines, count_by_kind(execution))
