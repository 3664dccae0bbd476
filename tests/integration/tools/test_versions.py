"""The versions of other people's packages: a Python that is newer than they are gets the newest, and is told."""

import pytest

from tests.tools.versions import FILE, SPAN, choose


def test_a_python_gets_the_tested_versions_unless_it_is_newer(capsys: pytest.CaptureFixture[str]) -> None:
    ((oldest, newest),) = SPAN.findall(FILE.read_text())
    for minor in (int(oldest), int(newest)):
        assert "\nmsgspec==" in choose(minor)
    assert capsys.readouterr().err == ""
    assert choose(int(newest) + 1) == ""
    (line,) = capsys.readouterr().err.splitlines()
    assert line.startswith(f"Python 3.{int(newest) + 1} is newer than the tested versions")
