"""The manual names every algorithm, fault, column and figure, and what it links or types exists."""

import re
import tomllib
from inspect import isfunction
from pathlib import Path
from typing import get_type_hints

import pytest

from algorithms import model
from algorithms.model import Claims, Model, Node, Pulse
from bench import api
from bench.cli import cli
from bench.errors import __version__
from bench.report.data.load import load_results
from bench.report.text.summary_csv import tabulate_summary
from bench.runs.options.profiles import PROFILE_KEYS
from bench.tools.docs.formatting import LINK, heading_anchor
from bench.tools.docs.pages import DOCS, PAGES, carry_out_page
from bench.trial.events import EVENT_TEMPLATES, Event
from bench.trial.faults.catalogue import FAULTS
from bench.trial.faults.parser import parse_faults
from bench.trial.row import COLUMNS, KindCount
from tests import ROOT
from tests.conftest import Expect, list_examples
from tests.helpers.fake_runs import make_trial, write_run
from tests.helpers.figures import SPECS
from tests.helpers.manual import CATALOGUES


@pytest.mark.parametrize("page", CATALOGUES, ids=lambda page: page.stem)
def test_a_catalogue_is_complete(page: Path, tmp_path: Path, expect: Expect) -> None:
    expect(page, carry_out_page(page.read_text(), tmp_path, only_generated=True))


def test_no_command_of_a_page_is_left_out() -> None:
    known = {"python", "console", "sh", "yaml", "toml", "json", "text", "diff", "latex", "bibtex", ""}
    for page in PAGES:
        fences = re.findall(r"^```(\w*)\n", page.read_text(), re.MULTILINE)
        assert {*fences} <= known, f"{page.name}: bench/tools/docs/pages.py does not know a language"


def test_what_a_page_links_exists() -> None:
    for page in PAGES:
        links = re.findall(r"\]\(([^)#]+)[^)]*\)", page.read_text())
        files = [link for link in links if "://" not in link]
        assert files, page.name
        assert [file for file in files if not (page.parent / file).exists()] == [], page.name


def test_the_index_lists_every_page() -> None:
    listed = LINK.findall((DOCS / "index.md").read_text())
    pages = {page.relative_to(DOCS).as_posix() for page in DOCS.rglob("*.md")}
    assert pages - {*listed} == {"index.md"}


def test_every_table_has_a_header_row() -> None:
    """Without one, Markdown shows the table as a paragraph."""
    headless = re.compile(r"^(?!\|).*\n\| ?-{3}", re.MULTILINE)
    assert [page.name for page in PAGES if headless.search(page.read_text())] == []


def unknown_words(text: str) -> list[str]:
    """Return the commands and options that the blocks of a page show, and that do not exist."""
    unknown = []
    blocks = "".join(re.findall(r"^```\w*\n(.*?)^```$", text, re.MULTILINE | re.DOTALL)).replace("\\\n", " ")
    for name, rest in re.findall(r"(?:^|\$ |run: |bin/)election-bench ([a-z]+)(.*)", blocks, re.MULTILINE):
        if name not in cli.commands:
            unknown.append(name)
            continue
        own, *_ = re.split(r" -- | [|#&>]|;", re.sub(r"'[^']*'", "", rest))
        known = {"--help", "-h"}
        for option in cli.commands[name].params:
            known.update(option.opts, option.secondary_opts)
        unknown += [f"{name} {flag}" for flag in re.findall(r" (--?[a-z][\w-]*)", own) if flag not in known]
    return unknown


def test_a_page_shows_only_commands_and_options_that_exist() -> None:
    """This also covers the blocks that run only nightly, or never."""
    for page in PAGES:
        assert unknown_words(page.read_text()) == [], page.name


def test_no_example_names_the_default_profile() -> None:
    naming = re.compile(r"""--profile[ =]default\b|profile=["']default["']""")
    pages = (ROOT / "README.md", *DOCS.rglob("*.md"))
    assert [page.name for page in pages if naming.search(page.read_text())] == []


def test_every_key_of_a_profile_is_documented() -> None:
    text = (DOCS / "profiles.md").read_text()
    assert [key for key in PROFILE_KEYS if f"| `{key} = " not in text] == []


def test_an_unknown_command_or_option_is_noticed() -> None:
    block = "election-bench rnu -n 4\n$ election-bench try --leeds 'a -x' -- python -u a.py\n"
    assert unknown_words(f"```text\n{block}```") == ["rnu", "try --leeds"]


def documented_columns(text: str) -> list[str]:
    """Return the names in the first cell of each row that also has a meaning."""
    cells = re.findall(r"^\| (`[\w`, ]+`) \| \S.+ \|$", text, re.MULTILINE)
    return re.findall(r"\w+", " ".join(cells))


def test_every_column_is_documented_once(tmp_path: Path) -> None:
    stored, summary, kinds, derived = re.split(r"\n## \w+.csv|\n## Added in Python", (DOCS / "columns.md").read_text())
    assert sorted(documented_columns(stored)) == sorted(COLUMNS)
    assert documented_columns(kinds) == [*KindCount.__struct_encode_fields__]
    loaded = load_results(write_run(tmp_path / "run", [make_trial(0)]))
    assert documented_columns(summary) == [*tabulate_summary(loaded)]
    assert {*documented_columns(derived)} == {*loaded.trials} - {*COLUMNS}


def test_every_figure_is_documented() -> None:
    text = (DOCS / "formats.md").read_text().partition("### Figures")[2]
    assert [stem for stem in SPECS if f"`{stem}`" not in text] == []


def test_the_algorithm_model_is_documented() -> None:
    text = (DOCS / "model.md").read_text()
    words = [word for kind in get_type_hints(Model).values() for word in re.findall(r"'([\w ]+)'", str(kind))]
    assert {"lossy", "neighbours"} <= {*words}
    assert [word for word in words if f'`"{word}"`' not in text] == []
    methods = [name for name, it in vars(Node).items() if isfunction(it) and "engines" not in (it.__doc__ or "")]
    names = [*Model.__struct_fields__, *Pulse.__struct_fields__, *Claims.__struct_fields__, *Node.__slots__, *methods]
    assert [name for name in names if name[0] != "_" and not re.search(f"`{name}[`(]", text)] == []
    text += (DOCS / "api.md").read_text()
    assert [name for name in model.__all__ if not re.search(rf"\b{name}\b", text)] == []


def test_the_event_log_is_documented() -> None:
    text = (DOCS / "formats.md").read_text().partition("### Event log")[2].partition("\n## ")[0]
    assert documented_columns(text) == [*Event.__struct_fields__]
    assert [what for what in EVENT_TEMPLATES if f"`{what}`" not in text] == []


def test_all_files_name_the_same_version() -> None:
    assert tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"] == __version__
    assert f"\nversion: {__version__}\n" in (ROOT / "CITATION.cff").read_text()
    assert f"\n## {__version__}\n" in (ROOT / "CHANGELOG.md").read_text()
    assert f"version = {{{__version__}}}" in (DOCS / "axes.md").read_text()


def test_what_a_page_links_within_pages_exists() -> None:
    """Headings have the addresses that code hosts give them."""
    for page in PAGES:
        for file, anchor in re.findall(r"\]\(([\w./-]*)#([^)]+)\)", page.read_text()):
            text = (page.parent / file if file else page).read_text()
            heads = re.findall(
                r"^#+ (.*)$", re.sub(r"^```.*?^```", "", text, flags=re.MULTILINE | re.DOTALL), re.MULTILINE
            )
            anchors = set(map(heading_anchor, heads))
            assert anchor in anchors, f"{page.name}: {file}#{anchor}"


@pytest.mark.parametrize("name", FAULTS)
def test_a_fault_is_written_as_the_reference_says(name: str) -> None:
    for text in list_examples(name):
        ((fault,),) = parse_faults(text)
        assert fault.name == name
    named = {word for word in FAULTS[name].parameters if word and word != "when"}
    assert named == set(re.findall(r"(\w+)=", FAULTS[name].syntax))


def test_the_example_of_the_columns_pools_no_cells(tmp_path: Path, monkeypatch, capsys) -> None:
    monkeypatch.chdir(tmp_path)
    api.run(engine="simulate", algorithms="ring", nodes=7, faults="none", initiators="one,all", trials=2)
    exec(re.findall(r"```python\n(.*?)```", (DOCS / "columns.md").read_text(), re.DOTALL)[0], {})
    assert sorted(re.findall(r"(\d+)\.0", capsys.readouterr().out)) == ["14", "98"]
