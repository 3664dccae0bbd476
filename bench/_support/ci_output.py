"""Write JUnit XML and Markdown summaries for continuous integration."""

from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple
from xml.etree import ElementTree

from bench._support.shared_paths import share_data, share_text
from bench._support.text_files import escape_controls


class JUnitCase(NamedTuple):
    """A test case of a JUnit file."""

    group: str  # JUnit's `classname`
    name: str
    reasons: Sequence[str] = ()  # why it failed, most important first; empty if it passed
    is_skipped: bool = False  # whether the reasons say why it did not run


def write_junit(path: Path, suite: str, cases: Sequence[JUnitCase], notes: str = "") -> None:
    """Write the cases of a suite as JUnit XML, with `notes` as the suite's output."""
    root = ElementTree.Element("testsuite", name=suite, tests=str(len(cases)))
    root.set("failures", str(sum(bool(it.reasons) and not it.is_skipped for it in cases)))
    root.set("errors", "0")  # the schema of Jenkins' xUnit plugin requires it
    root.set("skipped", str(sum(bool(it.reasons) and it.is_skipped for it in cases)))
    for case in cases:
        element = ElementTree.SubElement(root, "testcase", classname=case.group, name=case.name)
        if case.reasons:
            tag = "skipped" if case.is_skipped else "failure"
            failure = ElementTree.SubElement(element, tag, message=case.reasons[0])
            failure.text = "\n".join(case.reasons)
    if notes:
        ElementTree.SubElement(root, "system-out").text = notes
    for element in root.iter():
        element.attrib = share_data(element.attrib)
        element.text = share_data(element.text)
    xml = ElementTree.tostring(root, encoding="unicode", xml_declaration=True)
    path.write_text(escape_controls(xml), encoding="utf-8")


def append_markdown(path: Path, parts: Sequence[str]) -> None:
    """Append paragraphs and tables to a Markdown file, such as the summary of a job."""
    # A blank line ends what another step wrote, even if that lacks its last line break
    gap = "\n\n" if path.is_file() and path.stat().st_size else ""
    with path.open("a", encoding="utf-8") as file:
        file.write(gap + share_text("\n\n".join(parts)) + "\n")
