"""Files for continuous integration have what their readers require."""

from xml.etree import ElementTree

from bench._support.ci_output import JUnitCase, write_junit


def test_a_junit_suite_counts_every_kind_of_result(tmp_path):
    cases = [JUnitCase("a", "passes"), JUnitCase("a", "fails", ["why"]), JUnitCase("a", "not run", ["why"], True)]
    write_junit(tmp_path / "junit.xml", "suite", cases)
    suite = ElementTree.parse(tmp_path / "junit.xml").getroot()
    assert suite.attrib == {"name": "suite", "tests": "3", "failures": "1", "errors": "0", "skipped": "1"}
