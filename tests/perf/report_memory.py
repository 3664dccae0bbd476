"""Measure the peak memory of `report`, `compare` and a merge: `python -m tests.perf.report_memory [RUN]`.

The trials of RUN (results/reference unless given) are stored again and again, with new numbers and seeds, until the
tables have about 10 and 40 MB. The growth between the two is what a trial needs. A run of one cell needs the least.
"""

import csv
import os
import subprocess
import sys
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory

from bench.report.data.frames import count_stored_bytes
from bench.report.data.grouping import read_schedule
from bench.runs.storage.reader import read_manifest, read_rows
from tests import ROOT

REFERENCE = ROOT / "results" / "reference"
SIZES = (10e6, 40e6)  # bytes of rows


def copy_run(run: Path, folder: Path, copies: int, first_seed: int = 0) -> Path:
    """Write a run as if it had been extended to so many times its length."""
    folder.mkdir()
    (folder / "manifest.json").write_bytes((run / "manifest.json").read_bytes())
    planned = read_schedule(read_manifest(folder)).total
    for name in ("trials.csv", "kinds.csv"):
        with (run / name).open(newline="", encoding="utf-8-sig") as source:
            rows = list(csv.DictReader(source))
        with (folder / name).open("w", newline="", encoding="utf-8") as target:
            writer = csv.DictWriter(target, list(rows[0]), extrasaction="ignore")
            writer.writeheader()
            for copy, row in product(range(copies), rows):
                seed = int(row.get("seed", 0)) + first_seed + copy
                writer.writerow(row | {"trial": int(row["trial"]) + copy * planned, "seed": seed})
    return folder


def measure_peak(*words: str | Path) -> int:
    """Run a command, and return the peak resident memory of its largest process, in bytes."""
    command = subprocess.Popen([sys.executable, "-m", "bench", *words], stdout=subprocess.DEVNULL)
    _, status, usage = os.wait4(command.pid, 0)
    command.returncode = os.waitstatus_to_exitcode(status)
    if command.returncode:
        print(f"{words[0]} ended with {command.returncode}", file=sys.stderr)
    return 1024 * usage.ru_maxrss


def measure_peaks(run: Path, copies: int) -> dict[str, int]:
    with TemporaryDirectory() as parent:
        one = copy_run(run, Path(parent, "one"), copies)
        other = copy_run(run, Path(parent, "other"), copies, first_seed=copies)
        return {
            "report": measure_peak("report", one),
            "compare": measure_peak("compare", one, one),
            "merge": measure_peak("report", one, other, "-o", Path(parent, "both")),
        }


def main(run: Path) -> None:
    trials = len(read_rows(run))
    few, many = (round(size / count_stored_bytes(run)) for size in SIZES)
    small = measure_peaks(run, few)
    large = measure_peaks(run, many)
    print(f"runs of {few * trials:,} and of {many * trials:,} trials")
    for command, runs in {"report": 1, "compare": 2, "merge": 2}.items():
        each = (large[command] - small[command]) / (runs * (many - few) * trials)
        print(f"{command}: {small[command] / 1e6:.0f} and {large[command] / 1e6:.0f} MB, {each:,.0f} bytes a trial")


if __name__ == "__main__":
    main(Path(sys.argv[1]) if sys.argv[1:] else REFERENCE)
