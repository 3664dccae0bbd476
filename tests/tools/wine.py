"""Run `tests/package/on_windows.py` with a Windows build of Python, under Wine.

python -m tests.tools.wine WHEEL [PYTEST OPTIONS]     needs root, wine, ip and micromamba

The interpreter and its packages stay in `.venv/wine`, so only the first call takes minutes.
"""

import os
import shutil
import subprocess
import sys
from pathlib import Path

from tests import ROOT

# Wine links to the root directory, so tools that follow links must not come here, as they do to `build`
HOME = ROOT / ".venv" / "wine"
PYTHON = HOME / "python"
VERSION = "3.12"
# pip reads environment markers as if for Linux, so it misses the last two
PACKAGES = ("pytest", "colorama", "tzdata")
# NumPy calls functions that are missing from the C runtime of Wine 8, so that of Python goes first.
# The others would open a dialog: two installers and a debugger
LIBRARIES = "ucrtbase=n,b;mscoree,mshtml,winedbg.exe=d"


def install_python() -> None:
    """Install conda-forge's build of Python for Windows."""
    create = ["micromamba", "create", "--yes", "--quiet", "--prefix", str(PYTHON), "--platform", "win-64"]
    subprocess.run([*create, "--override-channels", "--channel", "conda-forge", f"python={VERSION}"], check=True)
    # Wine 8 aborts in its queries; without it, `platform` asks in another way
    (PYTHON / "DLLs" / "_wmi.pyd").unlink()


def install_packages(*arguments: str) -> None:
    """Install wheels for Windows, in the tested versions."""
    command = [sys.executable, "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--no-compile"]
    command += ["--platform=win_amd64", f"--python-version={VERSION}", "--only-binary=:all:", "--upgrade"]
    command += [f"--target={PYTHON / 'Lib' / 'site-packages'}", f"--constraint={ROOT / 'tests' / 'constraints.txt'}"]
    subprocess.run([*command, *arguments], check=True)


def as_windows_path(path: Path) -> str:
    return "Z:" + str(path).replace("/", "\\")


def run_python(*arguments: str) -> int:
    """Run the interpreter without a network, and return its exit code. Wine's servers end with it."""
    environment = os.environ | {
        "WINEPREFIX": str(HOME / "drive"),
        "WINEDEBUG": "-all",
        "WINEDLLOVERRIDES": LIBRARIES,
        "WINEPATH": ";".join(map(as_windows_path, (PYTHON, PYTHON / "Library" / "bin"))),
    }
    isolated = ["unshare", "--net", "--pid", "--mount-proc", "--fork", "--kill-child"]
    # Python cannot start there if its output is a file.
    script = 'set -o pipefail; ip link set lo up; wine winecfg -v win10; wine "$@" 2>&1 | cat'
    command = [*isolated, "bash", "-c", script, "bash", str(PYTHON / "python.exe"), *arguments]
    return subprocess.run(command, env=environment, stdin=subprocess.DEVNULL, check=False).returncode


def main(wheel: str, *options: str) -> int:
    missing = [program for program in ("wine", "ip", "micromamba") if not shutil.which(program)]
    if missing or os.getuid() != 0:
        sys.exit(f"this needs root, wine, ip and micromamba; missing: {', '.join(missing) or 'root'}")
    if not (PYTHON / "python.exe").exists():
        install_python()
    # A copy of the constraints says which packages are installed
    wanted = (ROOT / "tests" / "constraints.txt").read_text()
    installed = PYTHON / "constraints.txt"
    if installed.exists() and installed.read_text() == wanted:
        install_packages("--no-deps", wheel)
    else:
        install_packages(wheel, *PACKAGES)
        installed.write_text(wanted)
    return run_python("-m", "pytest", "--noconftest", "tests/package/on_windows.py", *options)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
