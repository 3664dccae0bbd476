"""Run `try` on the buggy and the fixed release of historic bugs in locks and elections.

    python -m bench.tools.studies.historic_bugs            all in `bugs.toml` that have no result yet
    python -m bench.tools.studies.historic_bugs NAME ...   these, again

Releases are installed into `build/historic-bugs`. What `try --json` printed is stored in
`results/studies/historic-bugs.json`, from which `make accept` writes the table of bench/docs/studies/historic-bugs.md.
"""

import json
import os
import shlex
import subprocess
import sys
import tomllib
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path
from typing import Any, NamedTuple

from bench._support.atomic_write import replace_file
from tests import BIN, ROOT

HERE = Path(__file__).parent
INSTALLED = ROOT / "build" / "historic-bugs"
STORED = ROOT / "results" / "studies" / "historic-bugs.json"
OPTIONS = ("--timeout", "15s")
SIDE_BY_SIDE = 4  # runs mostly wait

Bug = dict[str, Any]  # a table of `bugs.toml`
Report = dict[str, Any]  # what `try --json` prints

BUGS: dict[str, Bug] = tomllib.loads((HERE / "bugs.toml").read_text())


class Release(NamedTuple):
    """One version of a library, and the arguments with which `try` tests it."""

    registry: str
    others: tuple[str, ...]
    package: str
    version: str
    arguments: str

    @property
    def name(self) -> str:
        return f"{self.package}-{self.version}"


def release_of(bug: Bug, which: str) -> Release:
    """Return the `buggy` or the `fixed` release of a bug."""
    *others, package = bug["packages"]
    return Release(bug["registry"], tuple(others), package, bug[which], bug["try"])


def install(release: Release) -> Path:
    """Install a release into a directory of its own, unless it is there, and return that."""
    folder = INSTALLED / release.name
    if not (folder / ".installed").exists():
        folder.mkdir(parents=True, exist_ok=True)
        if release.registry == "npm":
            command = ["npm", "install", "--silent", "--ignore-scripts", "--prefix", str(folder)]
            pinned = f"{release.package}@{release.version}"
        else:
            command = [sys.executable, "-m", "pip", "install", "--quiet", "--no-deps", "--target", str(folder)]
            pinned = f"{release.package}=={release.version}"
        subprocess.run([*command, *release.others, pinned], check=True)
        (folder / ".installed").touch()
    return folder


def run_try(release: Release) -> Report:
    """Test a release, and return the report with the load of the machine."""
    folder = install(release)
    environment = {
        "PYTHONPATH": str(folder),
        "NODE_PATH": str(folder / "node_modules"),
        "PATH": f"{BIN}:{os.environ['PATH']}",
    }
    command = [BIN / "election-bench", "try", "--json", *OPTIONS, *shlex.split(release.arguments)]
    done = subprocess.run(command, cwd=HERE / "programs", env=os.environ | environment, capture_output=True, text=True)
    (folder / "try.log").write_text(done.stderr)
    if not done.stdout:
        raise SystemExit(f"{release.name}: {done.stderr.splitlines()[-1]}")
    return json.loads(done.stdout) | {"load": round(os.getloadavg()[1], 1)}


def read_stored() -> dict[str, Report]:
    """Return the stored report of each release."""
    return json.loads(STORED.read_text()) if STORED.exists() else {}


def main(names: list[str]) -> None:
    """Test both releases of the named bugs, and store each report at once."""
    if unknown := set(names) - set(BUGS):
        raise SystemExit(f"no bug {unknown.pop()!r}; choose from {', '.join(BUGS)}")
    releases = {release_of(BUGS[name], which) for name in names or BUGS for which in ("buggy", "fixed")}
    missing = sorted(it for it in releases if names or it.name not in read_stored())
    with ThreadPoolExecutor(SIDE_BY_SIDE) as pool:
        running = {pool.submit(run_try, release): release for release in missing}
        for done in as_completed(running):
            name, report = running[done].name, done.result()
            print(f"{name}: {report['verdict']}: {report['reason']}", flush=True)
            replace_file(STORED, json.dumps(read_stored() | {name: report}, sort_keys=True).encode())
