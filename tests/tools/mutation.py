"""Mutate the code that computes results with mutmut, and count the mutants that its quick tests kill.

It prints the line that each surviving mutant changed. Results stay in build/mutation.

`make mutation` installs mutmut and runs this. Its parts are `trial` (the rows), `data` (the aggregates) and `compare`.
`MUTATE='trial --sample 300'` tests a random sample of one part; after you have added tests, add `--survivors`.
"""

import argparse
import ast
import json
import os
import random
import shutil
import subprocess
import sys
from collections import Counter
from pathlib import Path
from typing import NamedTuple

from tests import ROOT


class Part(NamedTuple):
    """Patterns of the files that are mutated, and of their tests within a tier."""

    sources: list[str]
    tests: list[str]


PARTS = {
    "trial": Part(
        [
            "bench/trial/row.py",
            "bench/trial/judge_election.py",
            "bench/trial/measure_row.py",
            "bench/trial/execution_record.py",
            "bench/trial/availability.py",
        ],
        [f"trial/test_{name}.py" for name in ("columns", "row", "execution_record", "availability")],
    ),
    "data": Part(["bench/report/data/*.py"], ["report/data/test_*.py"]),
    "compare": Part(["bench/report/compare/*.py"], ["report/compare/test_*.py"]),
}
# A string is mutated once, not also to upper and to lower case. pytest's plugins would cost more than the tests
SETTINGS = """[mutmut]
source_paths = {sources}
pytest_add_cli_args_test_selection = {tests}
pytest_add_cli_args = --noconftest
    --assert=plain
    --tb=no
    -pno:cacheprovider
    -pno:logging
    -pno:unraisableexception
disable_mutation_types = string.lower
    string.upper
use_git_change_detection = false
timeout_constant = 4
"""


def expose_decorated(source: str) -> str:
    """Write `@d def f` as `def f` and `f = d(f)`, because mutmut skips decorated functions, such as properties."""
    lines = source.splitlines()
    functions = [node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.FunctionDef)]
    for function in sorted(functions, key=lambda it: -it.lineno):
        for decorator in function.decorator_list:
            # A mutant would inherit what the original function has cached
            if ast.unparse(decorator).partition("(")[0] in ("cache", "lru_cache"):
                continue
            applied = f"{function.name} = {ast.unparse(decorator)}({function.name})"
            lines.insert(function.end_lineno, " " * function.col_offset + applied)
        if function.decorator_list:
            del lines[function.decorator_list[0].lineno - 1 : function.lineno - 1]
    return "\n".join(lines) + "\n"


def find_files(patterns: list[str]) -> list[Path]:
    return sorted(path.relative_to(ROOT) for pattern in patterns for path in ROOT.glob(pattern))


def stage(part: Part, tiers: list[str]) -> None:
    """Fill the current directory with the files to mutate, and `mutants` in it with all others."""
    sources = find_files(part.sources)
    tests = find_files([f"tests/{tier}/{pattern}" for tier in tiers for pattern in part.tests])

    def copy_unless_mutated(source: str, target: str) -> None:
        if Path(source).relative_to(ROOT) not in sources:
            shutil.copy2(source, target)

    for name in ("algorithms", "bench", "tests"):
        ignored = shutil.ignore_patterns("__pycache__")
        shutil.copytree(ROOT / name, f"mutants/{name}", False, ignored, copy_unless_mutated, dirs_exist_ok=True)
    shutil.copy2(ROOT / "pyproject.toml", "pyproject.toml")
    for path in [*sources, *tests]:
        text = (ROOT / path).read_text()
        if path in sources:
            text = expose_decorated(text)
        if not path.exists() or path.read_text() != text:
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
    sources_text, tests_text = ("\n    ".join(map(str, paths)) for paths in (sources, tests))
    Path("setup.cfg").write_text(SETTINGS.format(sources=sources_text, tests=tests_text))


def read_results(part: Part) -> dict[str, tuple[Path, str]]:
    """Return the file and the status of each mutant, by name."""
    from mutmut.stats import status_by_exit_code

    results = {}
    for path in find_files(part.sources):
        codes = json.loads(Path(f"mutants/{path}.meta").read_text())["exit_code_by_key"]
        results |= {name: (path, status_by_exit_code[code]) for name, code in codes.items()}
    return results


def mutate(title: str, options: argparse.Namespace) -> None:
    """Test the mutants of one part, and print its survivors."""
    part = PARTS[title]
    folder = ROOT / "build" / "mutation" / title
    if not options.resume and not options.survivors:
        shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True, exist_ok=True)
    os.chdir(folder)
    stage(part, ["core"] if options.quick else ["core", "integration"])

    # mutmut reads its settings when it is imported
    from mutmut.__main__ import copy_src_dir, create_mutants
    from mutmut.configuration import reset_config
    from mutmut.mutation.diff_apply import get_diff_for_mutant

    reset_config()
    copy_src_dir()
    create_mutants(max_children=1)
    results = read_results(part)
    chosen = sorted(results)
    # A larger sample with the same seed begins with the smaller one
    random.Random(options.seed).shuffle(chosen)
    chosen = sorted(chosen[: options.sample])
    pending = [name for name in chosen if results[name][1] == "not checked"]
    if options.survivors:
        pending = [name for name in chosen if results[name][1] != "killed"]
        # With this file, mutmut would forget the kills of each test file that has changed
        Path("mutants/mutmut-stats.json").unlink(missing_ok=True)
    if pending:
        command = [sys.executable, "-m", "mutmut", "run", "--max-children", options.children, *pending]
        with open("mutmut.log", "w") as log:
            subprocess.run(command, env=os.environ | {"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}, stdout=log, check=False)

    results = read_results(part)
    for name in chosen:
        path, status = results[name]
        # A timeout is no kill: on a busy machine a harmless mutant can have one
        if status not in ("killed", "not checked"):
            lines = get_diff_for_mutant(name, path=path).splitlines()[2:]
            print(f"{name}: {status}", *(line for line in lines if line.startswith(("-", "+"))), sep="\n")
    statuses = Counter(results[name][1] for name in chosen)
    counts = ", ".join(f"{count} {status}" for status, count in statuses.most_common())
    print(f"{title}: of {len(chosen)} of {len(results)} mutants, {counts}")
    if statuses["not checked"]:
        sys.exit(f"mutmut stopped early: see {folder / 'mutmut.log'}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("part", nargs="?", choices=PARTS, help="by default, one after the other")
    parser.add_argument("--sample", type=int, metavar="N", help="test only so many mutants of a part, drawn at random")
    parser.add_argument("--seed", type=int, default=1, help="of the sample")
    parser.add_argument("--resume", action="store_true", help="test only mutants that have no result yet")
    parser.add_argument("--survivors", action="store_true", help="test only mutants that were not killed yet")
    parser.add_argument("--quick", action="store_true", help="use only the tests of `make test`")
    parser.add_argument("--children", default="1", help="how many mutants run at once")
    options = parser.parse_args()
    for title in [options.part] if options.part else PARTS:
        mutate(title, options)


if __name__ == "__main__":
    main()
