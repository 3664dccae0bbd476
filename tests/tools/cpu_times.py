"""Mark expensive tests `costly`, by their recorded CPU time.

Any run of pytest with `--record-cpu` updates tests/costly.list for the tests that pass in it, so
`make test-all TESTS=--record-cpu` renews the whole list. A test that the list does not name stays
in `make test`, and a line that names no test is ignored.
"""

from collections import Counter
from collections.abc import Generator, Mapping
from contextlib import suppress
from os import times  # by name, because tests replace it in its module
from pathlib import Path

import pytest
from psutil import Error, Process

from tests import ROOT

COSTLY_LIST = ROOT / "tests" / "costly.list"
MAX_CPU_S = 0.25


def read_costly(path: Path = COSTLY_LIST) -> dict[str, float]:
    """Return the CPU seconds of each listed test, by its id."""
    lines = path.read_text(encoding="utf-8").splitlines() if path.exists() else []
    return {test: float(seconds) for seconds, test in (line.split("\t") for line in lines if line[:1].isdigit())}


def update_costly(recorded: Mapping[str, float], path: Path = COSTLY_LIST) -> None:
    """Add recorded CPU seconds to the list, and drop the tests that are cheap or no longer exist."""
    lines = ["# CPU seconds of the expensive tests; written by `make test-all TESTS=--record-cpu`"]
    for test, seconds in sorted({**read_costly(path), **recorded}.items()):
        if seconds > MAX_CPU_S and is_defined(test):
            lines.append(f"{seconds:.2f}\t{test}")
    path.write_text("\n".join(lines) + "\n", encoding="utf-8")


def is_defined(test: str) -> bool:
    file, *_, function = test.partition("[")[0].split("::")
    return (ROOT / file).exists() and f"def {function}(" in (ROOT / file).read_text(encoding="utf-8")


def mark_costly(items: list[pytest.Item], costs: Mapping[str, float]) -> None:
    """Mark the listed tests, unless they are `essential` or run only at night."""
    for item in items:
        is_exempt = item.get_closest_marker("essential") or item.get_closest_marker("slow")
        if item.nodeid in costs and not is_exempt:
            item.add_marker("costly")


def cpu_time() -> float:
    """Return the CPU seconds of this process and all its descendants, running or ended."""
    seconds = sum(times()[:4])
    for child in Process().children(recursive=True):
        with suppress(Error):
            seconds += sum(child.cpu_times()[:4])
    return seconds


class Recorder:
    """A plugin that measures each test. The tests of a file share the cost of their common fixtures."""

    def __init__(self) -> None:
        self.users = Counter[tuple[Path, str]]()  # of each fixture in each file
        self.fixture_s: dict[str, float] = {}
        self.started_s = 0.0
        self.recorded: dict[str, float] = {}

    def pytest_itemcollected(self, item: pytest.Function) -> None:
        self.users.update((item.path, name) for name in item.fixturenames)

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self) -> None:
        self.started_s = cpu_time()

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef: pytest.FixtureDef) -> Generator[None, object, object]:
        self.fixture_s.pop(fixturedef.argname, None)
        if fixturedef.scope == "function":
            return (yield)
        before_s = cpu_time()
        value = yield
        spent_s = cpu_time() - before_s
        self.started_s += spent_s
        if fixturedef.scope != "session":
            self.fixture_s[fixturedef.argname] = spent_s
        return value

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Function) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        if report.when == "call" and report.passed and not item.get_closest_marker("slow"):
            shares = [self.fixture_s.get(name, 0) / max(1, self.users[item.path, name]) for name in item.fixturenames]
            # An attribute of a report reaches the main process of pytest-xdist
            report.cpu_s = cpu_time() - self.started_s + sum(shares)
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if hasattr(report, "cpu_s"):
            self.recorded[report.nodeid] = round(report.cpu_s, 2)

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        if not hasattr(session.config, "workerinput"):
            update_costly(self.recorded)
