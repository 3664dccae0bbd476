"""Plant edits that change a message count of `make bench`, and check that the gate fails each.

Each edit is made in a copy of the project, whose own baseline gates it. Names on the command line choose among the edits.
"""

import csv
import json
import shutil
import subprocess
import sys
from pathlib import Path
from statistics import fmean
from tempfile import TemporaryDirectory
from typing import NamedTuple

from bench.regress.baseline import BASELINE
from tests import ROOT

TRIALS = 10


class Edit(NamedTuple):
    algorithm: str  # which is run and gated
    fault: str  # of `make bench`, under which the count changes
    file: str
    old: str
    new: str
    column: str = "messages"


def repeat_line(algorithm, fault, file, line, times="2"):
    return Edit(algorithm, fault, file, line, f"[{line} for _ in range({times})]")


EDITS = {
    "bully": Edit(
        "bully",
        "partition:leader-alone,for=1s",
        "algorithms/complete/bully.py",
        "self.send(port, Coordinator(self.epoch, self.id))\n        elif",
        'self.win() if self.suspects == "skip" else self.send(port, Coordinator(self.epoch, self.id))\n        elif',
    ),
    "ring": repeat_line("ring", "none", "algorithms/ring/ring.py", "self.send(NEXT, Coordinator(msg.origin, msg.ids))"),
    "lamport": repeat_line(
        "lamport",
        "none",
        "algorithms/complete/lamport.py",
        "self.send(port, Object(self.logical_clock, self.id))",
        times="1 + (self.clock > 0)",
    ),
    "chang_roberts": repeat_line(
        "chang_roberts", "none", "algorithms/ring/chang_roberts.py", "self.send(NEXT, Leader(self.id))"
    ),
    "randomized": Edit(
        "randomized", "none", "algorithms/complete/randomized.py", 'measured="1000000000"', 'measured="2"'
    ),
    "raft": repeat_line(
        "raft",
        "leader-crash",
        "algorithms/quorum/raft.py",
        "self.send(port, PreVote(term, granted))",
        times="1 + self.check_quorum",
    ),
    "detector": Edit(
        "bully",
        "leader-crash",
        "bench/trial/failure_detector.py",
        "for other in self.unanswered)",
        "for other in 2 * [*self.unanswered])",
        column="detector_messages",
    ),
    "reruns": repeat_line(
        "chang_roberts",
        "partition:leader-alone,for=1s",
        "algorithms/reelection.py",
        "self.send(~position, Newer(self.leader or 0))",
    ),
}


def call(project, *words):
    """Run a command with the code of a project's directory."""
    return subprocess.run([sys.executable, "-m", "bench", *words], cwd=project, capture_output=True, text=True)


def measure(project, edit, out):
    """Return the mean count of the edit's cell of `make bench`, in simulation."""
    cell = ["-a", edit.algorithm, "-n", "5", "-f", edit.fault, "-t", str(TRIALS)]
    call(project, "run", "--profile", "default", "-e", "simulate", *cell, "--no-report", "-o", out).check_returncode()
    with (out / "trials.csv").open() as file:
        return fmean(int(row[edit.column]) for row in csv.DictReader(file))


def plant(edit, project):
    """Copy the project, and make an edit there."""
    for directory in ("algorithms", "bench"):
        shutil.copytree(ROOT / directory, project / directory)
    (project / BASELINE).parent.mkdir()
    shutil.copy(ROOT / BASELINE, project / BASELINE)
    source = (project / edit.file).read_text()
    assert source.count(edit.old) == 1, edit
    (project / edit.file).write_text(source.replace(edit.old, edit.new))


def try_edit(name):
    """Print a row of the table, and return whether the count has changed and the gate has failed."""
    edit = EDITS[name]
    with TemporaryDirectory() as directory:
        project = Path(directory)
        plant(edit, project)
        before = measure(ROOT, edit, project / "before")
        after = measure(project, edit, project / "after")
        gate = call(project, "regress", "-a", edit.algorithm, "--exitfirst", "--json")
    failing = [case["case"] for case in json.loads(gate.stdout)["cases"] if case["verdict"].upper() == "FAIL"]
    first = f"`{failing[0]}`" if failing else "none"
    print(f"| {name} | `{edit.fault}` | {before:g} → {after:g} | {first} |", flush=True)
    return before != after and gate.returncode == 1


def main():
    """Exit with 1 if an edit changes no count, or passes the gate."""
    print("| edit of | fault | messages | first failing case |")
    missed = [name for name in sys.argv[1:] or EDITS if not try_edit(name)]
    sys.exit(f"not shown for {', '.join(missed)}" if missed else 0)


if __name__ == "__main__":
    main()
