"""`compare` and `report --against` open with what has changed, and name the cause of a time."""

import html
import re
import shutil
from pathlib import Path

import pytest

from bench import api
from bench.report.compare.by_algorithm import describe_algorithms
from bench.report.compare.compare import compare_runs
from bench.report.page.html_report import build_report
from tests.helpers.commands import bench
from tests.helpers.figures import draw_only

PROGRAM = """\
from algorithms.complete.bully import Bully, Coordinator


class Edited(Bully):
    suspects = "ask"
    victory = "wait"
    answer_timeout = {timeout}

    def win(self):
        super().win()
        for _ in range({extra}):
            self.send(self.ports[0], Coordinator(self.epoch, self.id))
"""
RAFT = "from algorithms.quorum.raft import Raft\n\nclass Edited(Raft):\n    check_quorum = {}\n"
GRID = {"profile": "default", "engine": "simulate", "nodes": "3,5", "faults": "none,leader-crash", "trials": 8}


@pytest.fixture(scope="module")
def runs(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The runs `before`, `slower` and `chatty`, each of an edited Bully beside an unchanged Ring."""
    folder = tmp_path_factory.mktemp("opening")
    for name, timeout, extra in (("before", 2, 0), ("slower", 3, 0), ("chatty", 2, 1)):
        program = folder / f"{name}_code" / "edited.py"
        program.parent.mkdir()
        program.write_text(PROGRAM.format(timeout=timeout, extra=extra))
        api.run(algorithms=f"{program},ring", out=folder / name, **GRID)
    return folder


def test_a_changed_time_names_the_part_of_its_critical_path(runs: Path) -> None:
    (longer,) = describe_algorithms(compare_runs(runs / "before", runs / "slower"))
    assert re.match(r"Edited: longer latency or downtime, .* in 4 of 4 cells .*: answer timer 100 → 150 ms", longer)
    (shorter,) = describe_algorithms(compare_runs(runs / "slower", runs / "before"))
    assert "answer timer 150 → 100 ms" in shorter


@pytest.mark.nightly
@pytest.mark.parametrize("damage", [Path.unlink, lambda log: log.write_bytes(b"damaged")])
def test_without_the_events_of_one_run_the_line_only_lacks_the_cause(runs: Path, tmp_path: Path, damage) -> None:
    copy = Path(shutil.copytree(runs / "before", tmp_path / "before"))
    for log in (copy / "events").iterdir():
        damage(log)
    (line,) = describe_algorithms(compare_runs(copy, runs / "slower"))
    assert line.endswith("in 4 of 4 cells (n = 3 to 5: first election and leader-crash)")


def test_the_page_opens_with_the_verdict_and_the_lines_of_compare(runs: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    draw_only(monkeypatch)  # `make mutation` loads no conftest.py, and so lacks `no_figures`
    done = bench("compare", str(runs / "before"), str(runs / "chatty"), code=1)
    first, *_, verdict = done.stdout.splitlines()
    assert first.startswith("Edited: more messages (Coordinator), ")
    assert verdict.startswith("FAIL: Coordinator messages")

    page = build_report(runs / "chatty", runs / "before").read_text()
    body = html.unescape(re.sub("<[^>]+>", "", page.partition("</header>")[2]))
    assert " ".join(body.split()).startswith(f"{verdict} {first}")


@pytest.mark.nightly
def test_the_line_names_all_shapes_of_a_cut_as_one_fault(tmp_path: Path) -> None:
    grid = GRID | {"nodes": 3, "faults": "cut:every"}
    for name, extra in (("before", 0), ("chatty", 1)):
        program = tmp_path / f"{name}_code" / "edited.py"
        program.parent.mkdir()
        program.write_text(PROGRAM.format(timeout=2, extra=extra))
        api.run(algorithms=str(program), out=tmp_path / name, **grid)
    (line,) = describe_algorithms(compare_runs(tmp_path / "before", tmp_path / "chatty"))
    assert "(n = 3: cut:every)" in line


@pytest.mark.nightly
def test_a_longer_time_with_a_stale_leader_is_named(tmp_path: Path) -> None:
    grid = GRID | {"nodes": 5, "faults": "partition:leader-alone,for=2s", "trials": 16}
    for name, checks_quorum in (("before", True), ("after", False)):
        program = tmp_path / f"{name}_code" / "edited.py"
        program.parent.mkdir()
        program.write_text(RAFT.format(checks_quorum))
        api.run(algorithms=str(program), out=tmp_path / name, **grid)
    (line,) = describe_algorithms(compare_runs(tmp_path / "before", tmp_path / "after"))
    assert "longer time with a stale leader" in line
