"""Only loading knows how old a run is, so that no table, plot or sentence has a case for each release."""

import ast
import re

import pytest

from tests import ROOT
from tests.helpers.sources import list_sources

REPORT = ROOT / "bench" / "report"
# What tells the age of a row or a run, and the modules of the report that may use it
RULES = {
    r"schema|\w*SCHEMA\w*": {"data/upgrade.py", "data/corrected_trials.py"},
    r"CORRECTIONS|bench\.trial\.corrections": {"data/corrected_trials.py"},
    r"bench\.report\.data\.corrected_trials": {"data/upgrade.py", "compare/compare.py"},
}


def list_words(module: str, source: str) -> set[str]:
    """Return the names, imports and strings of a module, but no comment; of a template, all words."""
    if not module.endswith(".py"):
        return set(re.findall(r"\w+", source))
    words = set()
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.ImportFrom(module=str(package), names=names):
                words |= {package, *(f"{package}.{it.name}" for it in names)}
            case ast.Name(id=word) | ast.Attribute(attr=word) | ast.alias(name=word) | ast.Constant(value=str(word)):
                words.add(word)
    return words


def find_forbidden(module: str, source: str) -> set[str]:
    patterns = [pattern for pattern, modules in RULES.items() if module not in modules]
    return {word for word in list_words(module, source) if any(re.fullmatch(it, word) for it in patterns)}


def test_only_loading_asks_how_old_a_run_is() -> None:
    files = {it.relative_to(REPORT).as_posix(): it for it in [*list_sources("bench/report"), *REPORT.rglob("*.j2")]}
    assert set().union(*RULES.values()) <= files.keys()
    found = {module: find_forbidden(module, path.read_text(encoding="utf-8")) for module, path in files.items()}
    offenders = {module: words for module, words in found.items() if words}
    assert offenders == {}, "let `upgrade` fill or empty the column, and test for a missing value"


@pytest.mark.parametrize(
    ("module", "source"),
    [
        ("plots/timeline.py", "is_old = trials['schema'] < 10"),
        ("table/cells.py", "is_old = results.metadata.schema < 10"),
        ("data/results.py", "from bench.trial.row import NEW_RULES_SCHEMA"),
        ("narrative/clocks.py", "from bench.trial import corrections"),
        ("page/all_cells.py", "from bench.report.data.corrected_trials import name_rules"),
        ("templates/method.html.j2", "{% if manifest.schema < 6 %}"),
    ],
)
def test_a_question_about_the_age_is_found(module: str, source: str) -> None:
    assert find_forbidden(module, source)
