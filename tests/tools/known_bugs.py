"""Count which checks find each known bug, and print a Markdown table.

    python -m tests.tools.known_bugs [--check verify] [raft.py:HalfIsAQuorum ...]

The bugs are in `tests/faulty_algorithms/known_bugs`. The `Correct` class of each file must pass every check.
"""

import re
import resource
import subprocess
import sys
from argparse import ArgumentParser
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

BUGS = Path(__file__).parents[1] / "faulty_algorithms" / "known_bugs"
# Per process, to end a check that hangs. The conformance of `lease.py` needs 31 s, and over 40 on busy cores
MAX_CPU_SECONDS = 200
FAULTS = ("none", "leader-crash", "crash-recover:after=50ms", "partition:leader-alone,for=50ms")
OUTCOMES = {0: "passes", 1: "**found**", 3: "inconclusive"}
CHECKS = ("run", "verify", "conformance", "regress")


def list_classes() -> list[str]:
    """List every class of the known bugs as `file.py:Class`, each `Correct` before its bugs."""
    names = []
    for file in sorted(BUGS.glob("[a-z]*.py")):
        classes = re.findall(r"^class (\w+)\((?:Node|Correct)\)", file.read_text(), re.MULTILINE)
        names += [f"{file.name}:{name}" for name in classes]
    return names


def limit_cpu() -> None:
    resource.setrlimit(resource.RLIMIT_CPU, (MAX_CPU_SECONDS, MAX_CPU_SECONDS))


def run_command(*words: object) -> int:
    """Run election-bench, and return its exit code."""
    command = [sys.executable, "-m", "bench", *map(str, words)]
    return subprocess.run(command, capture_output=True, preexec_fn=limit_cpu).returncode


@cache
def correct_baseline(file: str) -> str:
    """Return the text of a baseline for the `Correct` class of a file."""
    with TemporaryDirectory() as folder:
        path = Path(folder, "baseline.json")
        run_command("regress", "-a", f"{BUGS / file}:Correct", "--baseline", path, "--update")
        return path.read_text()


def run_check(check: str, name: str, folder: Path) -> int:
    """Run one check on a class, and return the exit code."""
    algorithm = BUGS / name
    if check == "run":
        faults = [word for fault in FAULTS for word in ("-f", fault)]
        options = ("-e", "simulate", "-n", "3,4,5", "-t", 20, "--horizon", "1s", "--no-report")
        options += ("--detector", "heartbeat", "--delta", "1ms")
        return run_command("run", "--profile", "pipes", "-a", algorithm, *faults, *options, "-o", folder / "run")
    if check == "verify":
        return run_command("verify", "-a", algorithm, "-o", folder)
    if check == "conformance":
        return run_command("verify", "--conformance", algorithm, "-e", "simulate")
    # As if the bug had been committed after the baseline
    file, _, _ = name.partition(":")
    baseline = folder / "baseline.json"
    baseline.write_text(correct_baseline(file).replace(f"{file}:Correct", name))
    return run_command("regress", "-a", algorithm, "--baseline", baseline, "--exitfirst")


def main() -> None:
    parser = ArgumentParser(prog="python -m tests.tools.known_bugs", description=__doc__)
    parser.add_argument("classes", nargs="*", default=list_classes())
    parser.add_argument("--check", action="append", choices=CHECKS)
    given = parser.parse_args()
    checks = given.check or CHECKS
    print(f"| class | {' | '.join(checks)} |\n|{'---|' * (len(checks) + 1)}")
    for name in given.classes:
        with TemporaryDirectory() as folder:
            codes = [run_check(check, name, Path(folder)) for check in checks]
        cells = [OUTCOMES.get(code, f"exit {code}") if code >= 0 else "timeout" for code in codes]
        print(f"| {name} | {' | '.join(cells)} |", flush=True)


if __name__ == "__main__":
    main()
