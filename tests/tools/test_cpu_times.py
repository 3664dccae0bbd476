"""Expensive tests are found by their CPU time, and each file keeps a test in `make test`."""

import subprocess
import sys
from pathlib import Path

from tests.tools.cpu_times import cpu_time, mark_costly, read_costly, update_costly

HERE = "tests/tools/test_cpu_times.py"
BURN = "import time\nwhile time.process_time() < 0.1: pass\nprint(flush=True)\ninput()"


class Item:
    def __init__(self, nodeid: str, *marks: str) -> None:
        self.nodeid = nodeid
        self.marks = list(marks)
        self.add_marker = self.marks.append
        self.get_closest_marker = self.marks.count


def test_listed_tests_are_marked_unless_they_are_essential() -> None:
    items = [Item("a::listed"), Item("a::new"), Item("b::dear", "essential"), Item("b::nightly", "slow")]
    mark_costly(items, {"a::listed": 1, "b::dear": 3, "b::nightly": 2, "c::vanished": 1})
    assert [item.nodeid for item in items if "costly" in item.marks] == ["a::listed"]


def test_a_partial_run_keeps_the_other_lines(tmp_path: Path) -> None:
    path = tmp_path / "costly.list"
    one, other = (f"{HERE}::test_a_partial_run_keeps_the_other_lines[{case}]" for case in ("a b", "c::d"))
    update_costly({one: 1.5, other: 2, f"{HERE}::test_vanished": 3, "tests/gone.py::test_it": 3}, path)
    assert read_costly(path) == {one: 1.5, other: 2}
    update_costly({other: 0.1}, path)
    assert read_costly(path) == {one: 1.5}


def test_a_child_counts_while_it_runs_and_after_it_ends() -> None:
    before = cpu_time()
    with subprocess.Popen([sys.executable, "-c", BURN], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as child:
        child.stdout.readline()
        running = cpu_time() - before
        child.communicate(b"\n")
    assert min(running, cpu_time() - before) > 0.07
