"""A command prints each warning and each note once."""

import warnings
from collections import Counter

import pytest

from bench._support import notices
from bench._support.notices import print_each_once, print_note
from bench.errors import ElectionBenchWarning
from tests.helpers.commands import run_command


@pytest.fixture
def foreign(monkeypatch):
    """Act as a command does, and return the warnings that are left to Python to print."""
    shown = []
    monkeypatch.setattr(notices, "_printed", None)
    with warnings.catch_warnings(action="always"):
        warnings.showwarning = lambda message, *_: shown.append(str(message))
        print_each_once()
        yield shown


def test_equal_texts_are_printed_once_wherever_they_come_from(foreign, capsys):
    for _ in range(2):
        warnings.warn("ours", ElectionBenchWarning, 1)
        warnings.warn("of a library", FutureWarning, 1)
        print_note("ours")
        print_note("another")
    assert capsys.readouterr().err == "election-bench: ours\nelection-bench: another\n"
    assert foreign == ["of a library"]


def test_a_program_gets_its_notes_in_each_call(monkeypatch, capsys):
    monkeypatch.setattr(notices, "_printed", None)
    print_note("again")
    print_note("again")
    assert capsys.readouterr().err.count("again") == 2


@pytest.mark.nightly
def test_the_processes_that_draw_a_report_repeat_no_warning(tmp_path):
    source = "from algorithms.complete.bully import Bully\nclass Odd(Bully):\n    label = 'Odd \\u74b0'\n"
    (tmp_path / "odd.py").write_text(source)
    flags = "-e simulate -a odd.py,ring -n 3,4 -f none,leader-crash -t 2 --no-report -o run"
    assert run_command("election-bench", "run", *flags.split(), cwd=tmp_path).returncode == 0
    done = run_command("election-bench", "report", "run", "--paper", cwd=tmp_path)
    assert "pdflatex needs more" in done.stderr
    assert "the font lacks" in done.stderr
    assert set(Counter(done.stderr.splitlines()).values()) == {1}
