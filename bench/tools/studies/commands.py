"""Time every command and each function of the Python API, on a small input and on one ten times as large.

python -m bench.tools.studies.commands                    everything, to results/studies/commands.md
python -m bench.tools.studies.commands compare eb.run     only the rows that begin so, printed
python -m bench.tools.studies.commands --beside PYTHON    in turn with the suite of another interpreter, printed
"""

import argparse
import math
import os
import shlex
import shutil
import subprocess
import sys
import time
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import NamedTuple

from algorithms import ALGORITHMS
from bench._support.host.info import machine
from bench._support.text_tables import as_markdown, make_table
from tests import ROOT

PAGE = ROOT / "results/studies/commands.md"
INTRODUCTION = """\
# How long each command takes

`make study NAME=commands` measures this table on an idle machine. A time runs from the start of a new interpreter,
with cached bytecode, until it exits, and is the median of {repeats} repetitions.
A row "until" stops the clock at a line of the output.
The large input has ten times the trials, nodes or other work of the small one.

The sweep has `lcr.py`, Bully and Ring among 3 to 32 simulated nodes.
The asyncio code is `ballot.py` among five nodes, which `run` measures beside Raft.
Before each "edited" run, a comment is added to `lcr.py`.
Most of `tune` is its observation without faults, which does not grow with the crashes.
`try` spends its time waiting for the lock of `worker.py` to expire, and needs Redis."""
SWEEP = "--profile default -e simulate -a lcr.py,bully,ring -n 3,5,8,16,32 -f none"
PROCESSES = "--profile default -a lcr.py -n 5 -f none"
ASYNCIO = "-a measure_ballot.py,raft -n 5 -f leader-crash"
TRY = "--through REDIS_URL=redis --leads 'became leader' --stops 'lost leadership' -f crash"
KEYWORDS = "profile='default', engine='simulate', algorithms='lcr.py,bully,ring', nodes='3,5,8,16,32', faults='none'"
TRY_KEYWORDS = "through='REDIS_URL=redis', leads='became leader', stops='lost leadership', faults='crash'"
PYTEST = """\
import os
from election_bench import benchmark_election

def test_election(benchmark):
    benchmark_election(benchmark, "lcr.py", profile="default", trials=int(os.environ["SIZE"]))
"""
SUMMARY = "Uniqueness"


class Case(NamedTuple):
    """A row. `{}` in its command stands for the small size, or for the large one."""

    name: str
    command: str
    small: int
    unit: str
    per_size: int = 1  # units
    until: str = ""  # the clock stops at the first line with this text
    edits: bool = False
    old_runs: int = 0  # in `results`
    program: str = ""  # that it needs


def command(words: str) -> str:
    return f"{{bin}}/election-bench {words}"


def function(call: str) -> str:
    return f"{{python}} -c {shlex.quote(f'import election_bench as eb; {call}')}"


def sweep(name: str, words: str, **more) -> Case:
    return Case(name, words, 9, "trials", 15, **more)


RUN = command(f"run {SWEEP} -t {{}}")
STORED = "eb.read('before-{}')"
CASES = (
    sweep("run, until the table", RUN, until=SUMMARY),
    sweep("run", RUN),
    sweep("run, edited, until what changed", RUN, until="Since ", edits=True),
    sweep("run, edited", RUN, edits=True),
    sweep("run, edited, beside 1,000 old runs", RUN, edits=True, old_runs=1000),
    sweep("run --no-report", f"{RUN} --no-report"),
    Case("run on real processes, until the table", command(f"run {PROCESSES} -t {{}}"), 5, "trials", until=SUMMARY),
    Case("run on real processes", command(f"run {PROCESSES} -t {{}}"), 5, "trials"),
    Case("asyncio code, simulated", command(f"run {ASYNCIO} -e simulate -t {{}}"), 30, "trials", 2),
    Case("asyncio code on real processes", command(f"run {ASYNCIO} -t {{}}"), 10, "trials", 2),
    Case(
        "asyncio code, verify", command("verify -a measure_ballot.py --recoveries 0 --timelines {}"), 100, "timelines"
    ),
    Case("asyncio code, regress", command("regress -a measure_ballot.py --baseline ballot.json"), 0, ""),
    sweep("report", command("report before-{}")),
    sweep("report --export", command("report before-{} --export plot.png")),
    sweep("report of ratios", command("report before-{} --reference bully --measure ratios --export ratios.pdf")),
    sweep("compare", command("compare before-{0} after-{0}")),
    sweep("replay of a trial", command("replay before-{} 0 -a lcr.py:LCR")),
    sweep("trace of a point", command("trace before-{} -a ring -n 32")),
    Case("trace", command("trace --profile default -e simulate -a ring -n {} -f leader-crash"), 5, "nodes"),
    Case("regress", command("regress -a {algorithms}"), 1, "algorithm"),
    Case("verify", command("verify -a lcr.py --timelines {}"), 500, "timelines"),
    Case("tune", command("tune -n 3 --latency 1ms -t {}"), 40, "crashes a timeout"),
    Case("calibrate", command("calibrate --quick -n {}"), 4, "nodes"),
    Case("live, until its URL", command("live bully -n {} --no-browser"), 3, "nodes", until="http://"),
    Case("play, until its URL", command("play bully -n 2 --epochs {} --no-browser"), 1, "term", until="http://"),
    Case("try", command(f"try {TRY} -n {{}} -- {{python}} worker.py"), 2, "replicas", program="redis-server"),
    Case("list", command("list algorithms"), 0, ""),
    sweep("eb.run", function(f"eb.run({KEYWORDS}, trials={{}})")),
    sweep("eb.read", function(STORED)),
    sweep("eb.table", function(f"eb.table({STORED}, 'messages')")),
    sweep("eb.plot", function(f"eb.plot({STORED}, 'messages').figure.savefig('plot.png')")),
    sweep("eb.figures", function(f"eb.figures({STORED})")),
    sweep("eb.draw", function(f"eb.draw({STORED}, 'messages_by_n').savefig('plot.png')")),
    Case("eb.benchmark_election, with pytest", "env SIZE={} {python} -m pytest -q test_election.py", 5, "trials"),
    Case(
        "eb.try_service",
        function(f"import sys; eb.try_service([sys.executable, 'worker.py'], {TRY_KEYWORDS}, nodes={{}})"),
        2,
        "replicas",
        program="redis-server",
    ),
)


class Suite:
    """An installation of the suite, and a directory with the inputs of the cases."""

    def __init__(self, python: Path, folder: Path) -> None:
        self.python = python
        self.folder = folder
        for program in ("lcr.py", "worker.py", "ballot.py", "measure_ballot.py"):
            shutil.copy(ROOT / "bench/docs/programs" / program, folder)
        (folder / "test_election.py").write_text(PYTEST)
        for size in (9, 90):
            for name in ("before", "after"):
                self.measure(sweep("", f"{RUN} --no-report -o {name}-{size}"), size)

    def prepare(self, case: Case) -> None:
        """Leave only the old runs that a case asks for, each with other conditions than its own."""
        results = self.folder / "results"
        shutil.rmtree(results, ignore_errors=True)
        if "ballot.json" in case.command:
            self.measure(case._replace(command=f"{case.command} --update"), 0)
        manifest = (self.folder / "before-9/manifest.json").read_text()
        for number in range(case.old_runs):
            (results / str(number)).mkdir(parents=True)
            (results / str(number) / "manifest.json").write_text(manifest.replace('"20ms"', f'"{number}us"'))

    def measure(self, case: Case, size: int) -> float:
        """Run a case, and return its seconds; NaN if it never prints the line that it waits for."""
        if case.edits:
            with (self.folder / "lcr.py").open("a") as file:
                file.write("# edited\n")
        algorithms = ",".join(list(ALGORITHMS)[:size])
        words = shlex.split(
            case.command.format(size, python=self.python, bin=self.python.parent, algorithms=algorithms)
        )
        environment = os.environ | {"PYTHONDONTWRITEBYTECODE": "", "MPLBACKEND": "agg"}
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
        began = time.monotonic()
        with subprocess.Popen(words, cwd=self.folder, env=environment, **pipes) as process:
            lines = []
            seen = math.nan
            for line in process.stdout:
                lines.append(line)
                if case.until and case.until in line and math.isnan(seen):
                    seen = time.monotonic() - began
                    if case.until == "http://":
                        process.terminate()
        if process.returncode not in (0, 130):
            raise RuntimeError(f"{shlex.join(words)} ended with {process.returncode}:\n{''.join(lines)}")
        return seen if case.until else time.monotonic() - began


def measure_row(case: Case, suites: list[Suite], repeats: int) -> list[str]:
    """Return the cells of a case. The suites take turns, so that they share the machine's moods."""
    cells = [case.name, f"{case.small * case.per_size:,} {case.unit}" if case.small else ""]
    for size in (case.small, 10 * case.small):
        for suite in suites:
            suite.prepare(case)
        # The first turn fills the caches, and is the run that an edited one is compared with
        _, *turns = ([suite.measure(case, size) for suite in suites] for _ in range(1 + repeats))
        cells += [f"{median(times):.2f} s" for times in zip(*turns, strict=True)]
        if len(suites) > 1:
            cells.append(f"{median(ours / theirs for ours, theirs in turns):.2f}")
        if not case.small:
            return cells + [""] * (len(cells) - 2)
    return cells


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("rows", nargs="*", default=[""])
    parser.add_argument("--beside", type=Path, metavar="PYTHON")
    parser.add_argument("--repeats", type=int, default=3)
    options = parser.parse_args()
    pythons = [Path(sys.executable), *filter(None, [options.beside])]
    rows = []
    with TemporaryDirectory() as ours, TemporaryDirectory() as theirs:
        suites = list(map(Suite, pythons, map(Path, (ours, theirs))))
        for case in CASES:
            if case.name.startswith(tuple(options.rows)) and shutil.which(case.program or sys.executable):
                rows.append(measure_row(case, suites, options.repeats))
                print(*rows[-1], sep=" | ", file=sys.stderr, flush=True)
    beside = ["beside", "ratio"] if options.beside else []
    table = as_markdown(make_table(["what", "small input", "small", *beside, "large", *beside], rows))
    print(table)
    if options.rows == [""] and not options.beside:
        facts = machine()
        about = f"Measured on {time.strftime('%F')}: {facts['cpu']}, {facts['cores']} cores, Python {facts['python']}."
        PAGE.write_text(f"{INTRODUCTION.format(repeats=options.repeats)}\n\n{table}\n\n{about}\n")


if __name__ == "__main__":
    main()
