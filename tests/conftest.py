"""What the tests share: one engine for the session, and trials run on it."""

import gc
import os
import re
import signal
from collections.abc import Callable, Generator, Iterator
from pathlib import Path

import pytest
from hypothesis import HealthCheck, settings

from algorithms import ALGORITHMS
from bench._support.host.platforms import IS_LINUX, NEEDS_LINUX
from bench.engines.processes.launcher_client import LauncherClient
from bench.trial.faults.catalogue import list_forms
from tests import ROOT
from tests.helpers.nightly import AREAS, find_area
from tests.helpers.timing_log import pytest_runtest_protocol  # noqa: F401

os.environ.pop("CI", None)  # commands are stricter there; tests of that set it themselves
os.environ["OPENBLAS_NUM_THREADS"] = "1"  # its idle threads would spin in each process that loads numpy
# A background job ignores Ctrl-C, and the commands that the tests interrupt would inherit that
signal.signal(signal.SIGINT, signal.default_int_handler)
# the same examples each time, however busy the machine is
settings.register_profile("steady", derandomize=True, deadline=None, suppress_health_check=[HealthCheck.too_slow])
settings.load_profile("steady")
# They fall silent in the end
SILENT = tuple(name for name, node_class in ALGORITHMS.items() if node_class.model.pulse is None)
OWN = tuple(
    f"tests.helpers.nodes:{name}"
    for name in (
        "Raises",
        "RaisesAtBirth",
        "RaisesLate",
        "SendsBeyond",
        "SendsBack",
        "SendsUndeclared",
        "Hangs",
        "Chatters",
        "Exits",
        "Bulky",
        "Doubled",
        "Multiplies",
        "TwoLeaders",
        "Pours",
    )
)

collect_ignore_glob = [] if IS_LINUX else ["*/services*", "*/hosts", "*/test_limits_of_linux.py"]

# Why a test may be skipped where everything is installed, as in CI: each line begins a reason
MAY_BE_SKIPPED = ("Python reads annotations at once until 3.13",)


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--complete", action="store_true", help="a test fails if it is skipped for want of something")
    parser.addoption("--nightly", action="store_true", help="add the tests and cases that have the mark `nightly`")
    parser.addoption("--area", choices=["all", *AREAS], help="run only the nightly tests of this job")
    parser.addoption("--test-times", metavar="FILE", help="append the time and the CPU time of each test; needs Linux")
    parser.addoption("--accept", action="store_true", help="rewrite the expected files, instead of checking them")


def is_selected(item: pytest.Item) -> bool:
    """Return whether `--nightly` and `--area` let a test run."""
    is_marked = item.get_closest_marker("nightly") is not None
    if item.config.option.area:
        return is_marked or item.path.is_relative_to(ROOT / "tests" / "nightly")
    return item.config.option.nightly or not is_marked


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    config.hook.pytest_deselected(items=[item for item in items if not is_selected(item)])
    items[:] = filter(is_selected, items)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if not IS_LINUX and report.failed and NEEDS_LINUX in report.longreprtext:  # it names a real system
        report.outcome, report.longrepr = "skipped", (str(item.path), 0, NEEDS_LINUX)
    if item.config.option.complete and isinstance(report.longrepr, tuple):  # it is skipped, and not expected to fail
        reason = report.longrepr[2].removeprefix("Skipped: ")
        if not reason.startswith(MAY_BE_SKIPPED):
            report.outcome, report.longrepr = "failed", f"it was skipped: {reason}"
    return report


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report() -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    """Fail the collection of a file that misuses the `timing` mark."""
    report = yield
    for item in report.result:
        if problem := timing_mark_problem(item):
            report.outcome, report.longrepr = "failed", f"{item.nodeid}: {problem}"
    return report


def timing_mark_problem(item: pytest.Item | pytest.Collector) -> str | None:
    """Return what is wrong with a test's `timing` mark, or None."""
    mark = item.get_closest_marker("timing")
    if mark is None:
        return None
    if not mark.kwargs.get("reason"):
        return 'say why it depends on timing: @pytest.mark.timing(reason="...")'
    if not has_timing_mark(item.path):
        return "write pytest.mark.timing in the test's own file, or `-m timing` will not load it"
    return None


def has_timing_mark(path: Path) -> bool:
    return "pytest.mark.timing" in path.read_text()


gc.disable()  # until all tests are found: modules and tests stay, so there is no garbage yet


@pytest.hookimpl(trylast=True)
def pytest_collection_finish() -> None:
    """From now on Python looks for garbage, but never among the modules and tests."""
    gc.freeze()
    gc.set_threshold(50_000)  # as commands do
    gc.enable()


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Skip the files of other nightly jobs, and with `-m timing` those without that mark, which are slow to load."""
    if not collection_path.match("test_*.py"):
        return None
    if config.option.area in AREAS and find_area(collection_path) != config.option.area:
        return True
    if config.option.markexpr == "timing" and not has_timing_mark(collection_path):
        return True
    return None


FILLED = {"K": "2", "TIME": "2ms", "KIND": "Election", "POSITION": "1", "FACTOR": "5", "RATE": "10", "SHARE": "0.5"}
FILLED |= {"PROBABILITY": "0.05", "LATENCY": "uniform:1ms:9ms", "LINKS": "leader-f1", "PERIOD": "1ms", "SIDE": "next"}
FILLED |= {"NODES": "leader", "WHOM": "0/f1-to-all", "FRACTION": "0.3", "DRIFT": "0.1", "COUNT": "1"}


def list_examples(fault: str) -> list[str]:
    """How to write a fault, by the catalogue: with what it needs, then with all; with the first and the last choice."""
    return [text for form in list_forms(fault) for text in fill_syntax(form.syntax)]


def fill_syntax(syntax: str) -> list[str]:
    choice, found = r"([^:,|]+)\|(?:[^:,|]+\|)*([^:,|]+)", list[str]()
    for whole in (re.sub(r"\[.*?\]", "", syntax), re.sub(r"[\[\]]", "", syntax)):
        for picked in (re.sub(choice, r"\1", whole), re.sub(choice, r"\2", whole)):
            found.append(re.sub(r"\b[A-Z]+\b", lambda word: FILLED[word[0]], picked))
    return found


Expect = Callable[[Path, str], None]


@pytest.fixture
def expect(pytestconfig: pytest.Config) -> Expect:
    """Check that a file holds this text. With `--accept`, write the text to the file instead."""

    def check(path: Path, text: str) -> None:
        stored = path.read_text(encoding="utf-8") if path.exists() else ""
        if not pytestconfig.option.accept:
            assert text == stored, f"{path.relative_to(ROOT)} is outdated: run `make accept`, and read the diff"
        elif text != stored:
            path.write_text(text, encoding="utf-8", newline="\n")

    return check


@pytest.fixture(scope="session")
def engine() -> Iterator[LauncherClient]:
    """An engine that knows the catalogue and the nodes of `tests.helpers.nodes`."""
    with LauncherClient((*ALGORITHMS, *OWN)) as processes:
        yield processes


@pytest.fixture(scope="session")
def small_bench(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A small, seeded run like that of `make bench`. Copy it before you write to it."""
    from tests.helpers.small_bench import write_small_bench

    # Another worker of pytest-xdist may have written it already
    for mark in tmp_path_factory.getbasetemp().parent.glob("popen-gw*/small_bench0/written"):
        return mark.with_name("run")
    run = write_small_bench(tmp_path_factory.mktemp("small_bench") / "run")
    run.with_name("written").touch()
    return run


@pytest.fixture
def few_figures(monkeypatch: pytest.MonkeyPatch) -> None:
    """Draw only one figure in reports, for tests that read the text: the others take most of the time."""
    from tests.helpers.figures import draw_only

    draw_only(monkeypatch, "messages_by_n")


@pytest.fixture
def no_figures(monkeypatch: pytest.MonkeyPatch) -> None:
    """Draw no figure, for tests that read the page's text: figures take most of the time."""
    monkeypatch.setattr("bench.report.plots.render.FIGURES", [])


@pytest.fixture
def no_events(monkeypatch: pytest.MonkeyPatch) -> None:
    """Store the events only of trials that went wrong, for tests that read the rows: a log costs several trials."""
    monkeypatch.setattr("bench.runs.plan.trial_numbering.Schedule.choose_traced", lambda _: frozenset())
