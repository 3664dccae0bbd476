"""Generated text stays text in CSV, LaTeX and XML."""

import re
from pathlib import Path
from random import Random
from xml.etree import ElementTree

from bench._support.ci_output import JUnitCase, write_junit
from bench._support.escaping import (
    LATEX,
    escape_csv,
    escape_latex,
    escape_xml,
    unescape_csv,
)
from bench._support.shell_commands import format_argument
from bench._support.text_files import escape_controls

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
