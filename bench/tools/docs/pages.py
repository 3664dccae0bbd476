"""Execute the commands of the documentation, and write their output back into its pages.

Every page is found by its place: README.md, CONTRIBUTING.md and all Markdown below bench/docs. A page runs from top to
bottom in one directory, which is empty but for the reference run. Its name and that of the clone have blanks, as on
some readers' machines.

    ```python or ```toml, first line `# name.py`
                                            that file is written; the block shows the one in `bench/docs/programs`, if any
    [...](programs/name), (recipes/name),
    (services/name)                         a file that readers copy, and so does this
    ```console                              commands after `$ `, each with its output and its exit code if not 0
    ```sh                                   commands that run with one trial, and must succeed
    ```yaml                                 a workflow, of which the lines `run: election-bench ...` must succeed
    <!-- $ command --> ... <!-- end -->     the output of a command, which is Markdown
    (figures/name.svg), (players/name.html) is replaced if a command of the page writes a file of that name

Other blocks, such as ```text, are not executed. A generator `python -m bench.tools.docs.NAME ...` runs in this process if
its module has `write(*words, folder)`, so that stored runs are read only once.

python -m bench.tools.docs.pages [PAGE ...]                 refreshes all pages, or these, such as `gate README`
python -m bench.tools.docs.pages --generated [PAGE ...]     only the parts that such generators write, in seconds
"""

import argparse
import importlib
import os
import re
import shlex
import shutil
import subprocess
import tempfile
from pathlib import Path

from bench.services.catalogue import RECIPES, SYSTEMS
from tests import BIN, ROOT
from tests.helpers import commands
from tests.helpers.commands import run_command

DOCS = ROOT / "bench" / "docs"
PAGES = (ROOT / "README.md", ROOT / "CONTRIBUTING.md", *sorted(DOCS.rglob("*.md")))
PART = re.compile(
    r"^```(python|toml|console|sh|yaml)\n(.*?)^```$|^<!-- \$ (.*?) -->\n.*?^<!-- end -->$",
    re.MULTILINE | re.DOTALL,
)
PLAIN = re.compile(r"(election-bench|python -m) [^|&;<>$*]*")  # needs no shell
FILE = re.compile(r"# ([\w-]+\.\w+)")
GENERATOR = re.compile(r"python -m (bench\.tools\.docs\.\w+)(.*)")
SHELL_BLOCK = re.compile(r"^```(?:console|sh|yaml)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
BY_THE_CLOCK = re.compile(r"^(after \d+ s|so far): .*\n", re.MULTILINE)
PROGRESS = re.compile(r"^(.*: calibrating|[\d,]+ (of [\d,]+ )?trials?((, about| after) .*)?)\n", re.MULTILINE)
ELECTIONS, CLONE = "my elections", "my clone"  # the folder in which a page happens, and the repository


class Failed(Exception):
    """A command of a page failed; says which one, and what it printed."""


def carry_out(command: str, folder: Path) -> tuple[str, int]:
    """Run a command as a reader would, in `folder`; returns what it prints, without progress, and its exit code."""
    if generator := GENERATOR.fullmatch(command):
        module = importlib.import_module(generator[1])
        if hasattr(module, "write"):
            return module.write(*shlex.split(generator[2]), folder=folder), 0
    if PLAIN.fullmatch(command):
        done = run_command(
            *shlex.split(command, comments=True), cwd=folder, together=True, environment={"COLUMNS": "100"}
        )
    else:
        clone = folder.parent / CLONE
        path = f"{clone}{os.pathsep}{clone / 'bench' / 'package'}"  # it works without an installation, too
        done = subprocess.run(
            ["bash", "-c", command],
            cwd=folder,
            env={**os.environ, "COLUMNS": "100", "PYTHONPATH": path},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            timeout=commands.TIMEOUT,
        )
    printed = PROGRESS.sub("", BY_THE_CLOCK.sub("", done.stdout)).rstrip()
    return "\n".join(line.rstrip() for line in printed.splitlines()), done.returncode


def shorten(command: str) -> str:
    """The same command with one trial a cell, no calibration and no report; make only says what it would do."""
    command = command.removeprefix(".venv/bin/")
    if command.startswith("election-bench try "):  # without the chosen moments
        return command.replace(" try ", " try --for 1s ", 1)
    if command.startswith("make "):
        return shlex.join(["make", "-C", str(ROOT), "-n", *shlex.split(command, comments=True)[1:]])
    if not command.startswith("election-bench run "):
        return command
    if "--resume" in command:
        return re.sub(r" --for \S+", " --for 1s --no-report", command)
    command = re.sub(r" (-t|--trials) \S+", "", command.partition(" #")[0])  # an option may be given once
    # A typed δ changes how the defaults give way, so it is added only where δ may be calibrated
    may_calibrate = ("--profile" in command or "--project" in command) and "--delta" not in command
    if may_calibrate and not any(name in command for name in (*RECIPES, *SYSTEMS)):
        command += " --delta 50ms"
    return f"{command} -t 1 --no-report"


def copy_linked_files(text: str, folder: Path) -> None:
    """Copy the example programs that a page links into `folder`, as its reader would."""
    for name in re.findall(r"\]\((?:bench/docs/|\.\./)?((?:recipes|programs|services)/[\w./-]+)\)", text):
        if (DOCS / name).is_file():
            shutil.copy(DOCS / name, folder)


def carry_out_page(text: str, home: Path, only_generated: bool = False) -> str:
    """The page's text with what its commands print now, in a new folder in `home`.

    Raises:
        Failed: if a command whose output is not shown fails.
    """
    folder = home / ELECTIONS
    (folder / "results").mkdir(parents=True)
    (home / CLONE).symlink_to(ROOT)
    (folder / ".venv").symlink_to(BIN.parent)
    (folder / "results" / "reference").symlink_to(ROOT / "results" / "reference")
    if " -a tests/" in text:  # its reader is in a clone
        (folder / "tests").symlink_to(ROOT / "tests")
    copy_linked_files(text, folder)

    def replace(found: re.Match[str]) -> str:
        if only_generated and not GENERATOR.fullmatch(found[3] or ""):
            return found[0]
        return carry_out_part(found, folder)

    return PART.sub(replace, text)


def carry_out_part(found: re.Match[str], folder: Path) -> str:
    """A block of a page, or what stands between two comments, as it is now."""
    kind, body, generator = found.groups()
    match kind:
        case None:
            return f"<!-- $ {generator} -->\n{generate(generator, folder)}\n<!-- end -->"
        case "python" | "toml":
            body = write_program(body, folder)
        case "console":
            body = type_commands(body, folder)
        case "sh":
            try_commands(body.splitlines(), folder)
        case "yaml":
            try_commands(re.findall(r"run: (election-bench .*)", body), folder)
    return f"```{kind}\n{body}```"


def generate(command: str, folder: Path) -> str:
    """The Markdown that a command prints."""
    printed, code = carry_out(command, folder)
    if code:
        raise Failed(f"{command}\n{printed}\nexit code {code}")
    return printed


def write_program(source: str, folder: Path) -> str:
    """Write a program that begins with its name to that file; returns the stored one in its place, if there is one."""
    name = FILE.match(source)
    if not name:
        return source
    stored = DOCS / "programs" / name[1]
    if stored.exists():
        source = stored.read_text()
    (folder / name[1]).write_text(source)
    return source


def type_commands(body: str, folder: Path) -> str:
    """Carry out the commands of a console; returns them with what each prints, and its exit code if it fails."""
    lines = list[str]()
    for command in re.findall(r"^\$ (.*)$", body, re.MULTILINE):
        printed, code = carry_out(command, folder)
        lines.append(f"$ {command}")
        if printed:
            lines.append(printed)
        if code:
            lines.append(f"[exit code {code}]")
    return "".join(f"{line}\n" for line in lines)


def try_commands(commands: list[str], folder: Path) -> None:
    """Carry out commands, shortened: each must succeed, unless it says that this machine lacks what it needs."""
    for command in commands:
        printed, code = carry_out(shorten(command), folder)
        nothing = re.search(r"nothing can run here: .*", printed)
        if nothing:
            print("SKIPPED", nothing[0])
        elif code:
            raise Failed(f"{command}\n{printed}\nexit code {code}")
        print(*re.findall(r"^SKIPPED .*", printed, re.MULTILINE), sep="\n", end="")


def drawn_files(text: str, home: Path) -> dict[str, Path]:
    """Map each figure and player that the page links to the file of that name that its commands wrote in `home`."""
    written = {path.name: path for path in (home / ELECTIONS).rglob("*") if path.is_file()}
    linked = re.findall(r"\]\(((?:bench/docs/|\.\./)?(?:figures|players)/[^)]+)\)", text)
    return {link: written[Path(link).name] for link in linked if Path(link).name in written}


def refresh(page: Path, only_generated: bool) -> None:
    """Execute a page, and store its new text and figures."""
    with tempfile.TemporaryDirectory() as name:
        old = page.read_text()
        page.write_text(carry_out_page(old, Path(name), only_generated))
        for link, drawn in drawn_files(old, Path(name)).items():
            shutil.copy(drawn, page.parent / link)


def main() -> None:
    """Refresh the pages that the command line names."""
    parser = argparse.ArgumentParser(description="Execute the pages of the documentation, and store their output.")
    parser.add_argument("pages", nargs="*", metavar="PAGE", help="a name without .md; default: all")
    parser.add_argument("--generated", action="store_true", help="run only the generators of bench.tools.docs")
    options = parser.parse_args()
    if unknown := set(options.pages) - {page.stem for page in PAGES}:
        parser.error(f"there is no page {', '.join(sorted(unknown))}")
    for page in PAGES:
        if options.pages and page.stem not in options.pages:
            continue
        refresh(page, options.generated)
        print(page.relative_to(ROOT), flush=True)


if __name__ == "__main__":
    main()
