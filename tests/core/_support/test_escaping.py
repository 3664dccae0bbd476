"""Generated text stays text in CSV, LaTeX and XML."""

import csv
import re
import subprocess
from pathlib import Path
from random import Random
from xml.etree import ElementTree

import pytest
from markdown_it import MarkdownIt
from matplotlib.figure import Figure

from bench._support.ci_output import JUnitCase, write_junit
from bench._support.escaping import (
    LATEX,
    escape_csv,
    escape_latex,
    escape_markdown,
    escape_xml,
    quote_markdown,
    unescape_csv,
)
from bench._support.shell_commands import format_argument
from bench._support.text_files import escape_controls
from bench.plotting.figure_style_and_save import format_svg
from bench.runs.storage.reader import read_rows
from tests import ROOT
from tests.helpers.commands import bench

PIECES = [
    *"=+-@'\"`<>|&%$#_{}~^\\*[]()!?:;,. \t\n\x1b\x07aZ1é",
    *("--", "__", "``", "](", "&lt;", "<b>", "]]>", "-->", "1. ", "# ", "$(a)", "\x1b[31m", "\ufffe"),
]


def generate(count: int) -> list[str]:
    rng = Random(0)
    return [f"{''.join(rng.choices(PIECES, k=rng.randint(1, 6)))}x{rng.choice(PIECES)}" for _ in range(count)]


def one_line(text: str) -> str:
    return escape_controls(" ".join(text.split()))


def test_no_cell_is_a_formula_and_each_reads_back() -> None:
    for text in generate(3000):
        cell = escape_csv(text)
        assert not cell.lstrip().startswith(("=", "+", "-", "@"))
        assert unescape_csv(cell) == text


def test_latex_has_no_active_character_and_no_ligature() -> None:
    letters = {command: letter for letter, command in LATEX.items() if "\\" in command} | {"{}": ""}
    commands = re.compile("|".join(map(re.escape, letters)))
    for text in generate(3000):
        written = escape_latex(text)
        assert not re.search(r"""[\\&%$#_{}~^<>|`"\n\x1b]|--|''|,,|^[\[*]""", commands.sub("x", written))
        assert commands.sub(lambda found: letters[found[0]], written) == one_line(text)


def test_xml_is_well_formed(tmp_path: Path) -> None:
    texts = generate(500)
    for text in texts:
        assert ElementTree.fromstring(f"<text>{escape_xml(text)}</text>").text == escape_controls(text)
    write_junit(tmp_path / "junit.xml", "\x1b", [JUnitCase(text, text, [text]) for text in texts])
    failures = ElementTree.parse(tmp_path / "junit.xml").iter("failure")
    assert [failure.text for failure in failures] == [*map(escape_controls, texts)]


def test_a_path_does_not_become_an_option() -> None:
    assert [format_argument(word) for word in ("-n", Path("-n"))] == ["-n", "./-n"]


def test_a_run_with_names_like_formulas_reads_back_the_same(tmp_path: Path) -> None:
    (tmp_path / "=1+1.py").write_text((ROOT / "bench/docs/programs/rollcall.py").read_text())
    words = "run -a =1+1.py:RollCall -n 3 -e simulate -f none -t 1 --no-report -o @team"
    bench(*words.split(), cwd=tmp_path)
    with (tmp_path / "@team/trials.csv").open() as file:
        (stored,) = csv.DictReader(file)
    assert (stored["run"], stored["algorithm"]) == ("'@team", "'=1+1.py:RollCall")
    (row,) = read_rows(tmp_path / "@team")
    assert (row.run, row.algorithm) == ("@team", "=1+1.py:RollCall")


@pytest.mark.parametrize("place", ["{}", "- {}", "| {} |\n| --- |"])
def test_markdown_shows_the_text_and_nothing_else(place: str) -> None:
    parser = MarkdownIt("commonmark").enable(["table", "strikethrough"])
    plain = parser.render(place.format("TEXT"))
    for text in generate(1000):
        shown = escape_xml(one_line(text)).replace("&#x27;", "'")
        assert parser.render(place.format(escape_markdown(text))) == plain.replace("TEXT", shown)


def test_a_code_span_holds_any_text() -> None:
    parser = MarkdownIt("commonmark")
    for text in generate(1000):
        (span,) = parser.parseInline(quote_markdown(text.strip()))[0].children or []
        assert (span.type, span.content) == ("code_inline", escape_controls(text.strip()).replace("\n", r"\n"))


@pytest.mark.parametrize("letters", [True, False])
def test_a_figure_is_well_formed_svg(letters: bool) -> None:
    texts = [re.sub("[\t\n]", "", text) for text in generate(60)]
    figure = Figure()
    for text in texts:
        figure.text(0, 0, text, parse_math=False)
    root = ElementTree.fromstring(format_svg(figure, letters))
    shown = [element.text for element in root.findall(".//{*}text")]
    assert shown == ([*map(escape_controls, texts)] if letters else [])


def test_the_shell_reads_each_argument_back() -> None:
    texts = generate(500)
    command = f"printf '%s\\0' {' '.join(map(format_argument, texts))}"
    printed = subprocess.run(["sh", "-c", command], capture_output=True, check=True).stdout
    assert printed.decode().split("\0")[:-1] == texts
