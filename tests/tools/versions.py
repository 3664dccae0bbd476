"""Versions: those of other people's packages that are tested together, in `tests/constraints.txt`.

python -m tests.tools.versions choose     prints what to install: these, or nothing if Python is newer than they are
python -m tests.tools.versions renew      looks for the newest that fit together, and writes them there
"""

import json
import re
import subprocess
import sys
from itertools import count
from pathlib import Path

FILE = Path(__file__).parents[1] / "constraints.txt"
HEAD = """# The versions that `make setup` installs, so that every clone gets the same ones; `make versions` renews them.
# They have wheels for Python 3.{} to 3.{}."""
SPAN = re.compile(r"^# .* Python 3\.(\d+) to 3\.(\d+)\.$", re.MULTILINE)
EXTRAS = "dev,systems,browser,cluster,docs"
HERE = sys.version_info.minor


def choose(minor: int) -> str:
    """The constraints for Python 3.`minor`."""
    text = FILE.read_text()
    ((_, newest),) = SPAN.findall(text)
    if minor <= int(newest):
        return text
    print(f"Python 3.{minor} is newer than the tested versions of other packages: it gets the newest", file=sys.stderr)
    return ""


def ask_pip(*words: str) -> subprocess.CompletedProcess[str]:
    """What pip would install; it installs nothing."""
    command = [sys.executable, "-m", "pip", "install", "--dry-run", "--ignore-installed", "--quiet", *words]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def find_newest(oldest: int, wheels: list[str]) -> int:
    """The newest Python for which all these versions have wheels."""
    for minor in count(oldest + 1):
        words = ("--no-deps", "--only-binary", ":all:", "--target", "unused", "--python-version", f"3.{minor}")
        if (done := ask_pip(*words, *wheels)).returncode:
            if "No matching distribution" not in done.stderr:
                sys.exit(done.stderr)
            return minor - 1
    raise AssertionError("there is always a Python that is too new")


def renew() -> None:
    """Write the newest versions that fit together on the oldest Python; newer ones leave out what only it needs."""
    ((oldest, _),) = SPAN.findall(FILE.read_text())
    if int(oldest) != HERE:
        sys.exit(f"versions are chosen for the oldest Python: make clean versions PYTHON=python3.{oldest}")
    done = ask_pip("--prefer-binary", "--report", "-", f".[{EXTRAS}]")
    if done.returncode:
        sys.exit(done.stderr)
    pins, wheels = list[str](), list[str]()
    for one in json.loads(done.stdout)["install"]:
        if one["metadata"]["name"] == "election-bench":
            continue
        pin = f"{one['metadata']['name']}=={one['metadata']['version']}"
        pins.append(pin)
        if one["download_info"]["url"].endswith(".whl"):  # what is built from its source is built for any Python
            wheels.append(pin)
    newest = find_newest(HERE, wheels)
    FILE.write_text("\n".join([HEAD.format(HERE, newest), *sorted(pins, key=str.lower), ""]))
    print("now try them: make check test-all test-nightly")


if __name__ == "__main__":
    if sys.argv[1:] == ["renew"]:
        renew()
    else:
        print(choose(HERE), end="")
