"""Record that the edited built-in algorithms behave as in the last release, so that its runs still merge.

Both versions simulate the release's default profile and the small sampled cases of its baseline.
Nothing is recorded if a row differs that no correction covers.

For a release, run this with the commit of the last one. It writes `bench/trial/loader/equivalent_code.tsv`. Until then,
runs from before and after any edit of an algorithm's file do not merge.
"""

import argparse
import csv
import io
import json
import subprocess
import sys
import tomllib
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from zipfile import ZipFile

from algorithms import ALGORITHMS
from bench._support.git import call_git
from bench.regress.baseline import algorithm_label, read_baseline
from bench.regress.stored_cases import read_cases
from bench.runs.code_version import list_built_in_files
from bench.runs.repeated_trials import RUN_SPECIFIC_COLUMNS
from bench.runs.storage.reader import read_manifest, read_rows
from bench.trial.corrections import describe_corrections
from bench.trial.loader.checksums import hash_file
from bench.trial.loader.equivalent_code import TABLE, FileVersion, read_versions
from tests import ROOT

MAX_NODES = 8
SHARED_OPTIONS = {"engine": "simulate", "trials": 5, "delta": "1ms", "horizon": "500ms"}
# The conditions of the gate, whatever the defaults of a release are
SHARED_OPTIONS |= {"latency": "", "clock": "wall", "measured_values": False, "first_election_heartbeats": True}
# The variations of the baseline whose names are options of `run`
VARIATIONS = ("initiators=one", "initiators=random:3", "ids=ascending", "ids=descending", "dead=1")


def write_baseline_profile(baseline: Path, profile: Path) -> Path:
    """Write the small sampled cases of a baseline as a profile."""
    faults = defaultdict[str, list[str]](list)  # by the other options of their grid
    known = read_baseline(baseline).entries
    cases = [case for name in ALGORITHMS for case in read_cases(name, name, known).samples]
    for case in sorted(cases, key=lambda case: case.n):
        if case.n > MAX_NODES or case.is_measured or case.variation not in (None, *VARIATIONS):
            continue
        options: dict[str, Any] = {"algorithms": [case.algorithm], "nodes": [case.n], "detector": case.detector}
        options["param"] = [f"{case.algorithm}.{name}={text}" for name, text in case.parameters]
        if case.variation:
            name, value = case.variation.split("=")
            options[name] = value
        faults[format_toml(options)].append(case.fault)
    grids = [options + format_toml({"faults": ",".join(own)}) for options, own in faults.items()]
    # The further grids inherit from the first
    first = format_toml(
        SHARED_OPTIONS | {"algorithms": ["bully"], "nodes": [1], "faults": "none", "detector": "perfect"}
    )
    profile.write_text("[[also]]\n".join([first, *grids]), encoding="utf-8")
    return profile


def write_default_profile(release: Path, profile: Path) -> Path:
    """Write a release's default profile for the simulator. `--engine` would leave out the grids that name one."""
    known = {algorithm_label(case) for case in read_baseline(release / "results/baseline.json").entries}
    text = (release / "bench/profiles/default.toml").read_text(encoding="utf-8")
    first = tomllib.loads(text)
    grids = [first, *first.pop("also")]
    for grid in grids:
        grid["engine"] = "simulate"
        grid.pop("fewer_trials", None)
        # Which initiators `spread` picks may differ between releases. Merges pool them, as they do with `one`
        if grid.get("initiators") == "spread":
            grid["initiators"] = "one"
        if grid.get("algorithms") == ["all"]:  # a new algorithm would shift the numbers of the trials
            grid["algorithms"] = sorted(known & ALGORITHMS.keys())
    profile.write_text("[[also]]\n".join(map(format_toml, grids)), encoding="utf-8")
    return profile


def format_toml(options: Mapping[str, Any]) -> str:
    return "".join(f"{name} = {json.dumps(value)}\n" for name, value in options.items())


def simulate(checkout: Path, profile: Path, out: Path) -> Path:
    """Run a profile with the code of a checkout."""
    command = [sys.executable, "-m", "bench", "run", "--no-report", "--profile", str(profile), "-o", str(out)]
    done = subprocess.run(command, cwd=checkout, capture_output=True, text=True, check=False)
    # Not by the exit code: a trial that violates a property is compared like any other
    if not (out / "manifest.json").exists() or not read_manifest(out).finished:
        sys.exit(f"{checkout} could not run {profile.name}:\n{done.stderr}")
    return out


def read_cells(run: Path) -> dict[int, dict[str, str]]:
    """Return the columns that a run has stored of each trial, and its counts by message type."""
    with (run / "trials.csv").open(encoding="utf-8-sig", newline="") as file:
        trials = {int(row["trial"]): row for row in csv.DictReader(file)}
    with (run / "kinds.csv").open(encoding="utf-8-sig", newline="") as file:
        for row in csv.DictReader(file):
            trials[int(row["trial"])][row["kind"]] = f"{row['count']} {row['bytes']}"
    return trials


def list_unexplained(old: Path, new: Path) -> Iterator[str]:
    """Describe each trial that differs between two runs of a profile, although no correction covers it."""
    before, after = read_cells(old), read_cells(new)
    for row in read_rows(old):
        now = after.get(row.trial, {})
        columns = [name for name, cell in before[row.trial].items() if now.get(name) != cell]
        columns = [name for name in columns if name not in RUN_SPECIFIC_COLUMNS]
        if columns and not describe_corrections([row]):
            what = f"other {columns[0]}" if now else "missing"
            yield " ".join(filter(None, (row.algorithm, row.parameters, f"under {row.fault}: {what}")))


def list_edits(release: Path) -> Iterator[FileVersion]:
    """Pair each edited file with its version in a release."""
    files = {file for name in ALGORITHMS for file in list_built_in_files(name)}
    for file in sorted(files):
        old, new = (checkout / "algorithms" / file for checkout in (release, ROOT))
        if old.exists() and hash_file(old) != hash_file(new):
            yield FileVersion(file, hash_file(new), behaves_like=hash_file(old))


def record(edits: Iterable[FileVersion], table: Path) -> None:
    """Add versions to the table, each with the first one that behaves like it."""
    versions = {version.checksum: version for version in read_versions(table)}
    for edit in edits:
        first = versions.get(edit.behaves_like, edit).behaves_like
        versions.setdefault(edit.checksum, edit._replace(behaves_like=first))
    rows = [FileVersion._fields, *sorted(versions.values(), key=lambda version: version.file)]
    table.write_text("".join("\t".join(row) + "\n" for row in rows), encoding="utf-8", newline="\n")


def check_and_record(release: Path, profiles: Iterable[Path], table: Path = TABLE) -> None:
    """Record the edits since the checkout `release`, or exit with the trials that differ."""
    for profile in profiles:
        old = simulate(release, profile, release / f"{profile.stem}-then")
        new = simulate(ROOT, profile, release / f"{profile.stem}-now")
        if unexplained := Counter(list_unexplained(old, new)):
            lines = [f"{count:5} × {text}" for text, count in unexplained.items()]
            sys.exit("\n".join([*lines, "nothing recorded: undo the change, or list it in bench/trial/corrections.py"]))
        print(f"{profile.stem}: {read_manifest(old).trials:,} trials are as before, or covered by a correction")
    edits = list(list_edits(release))
    record(edits, table)
    print(f"equivalent: {', '.join(edit.file for edit in edits) or 'nothing to record'}")


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.tools.equivalent_code", description=__doc__)
    parser.add_argument("revision", help="the commit of the last release")
    try:
        archive = call_git(ROOT, "archive", "--format=zip", parser.parse_args().revision)
    except OSError as error:
        parser.error(str(error))
    with TemporaryDirectory() as folder:
        release = Path(folder)
        ZipFile(io.BytesIO(archive)).extractall(release)
        cases = write_baseline_profile(release / "results/baseline.json", release / "baseline.toml")
        default = write_default_profile(release, release / "default.toml")
        check_and_record(release, [default, cases])


if __name__ == "__main__":
    main()
