"""The table shows what has got worse, on the terminal and at the top of the baseline."""

import json
import re
from difflib import unified_diff

import pytest

from bench.regress.baseline import read_baseline, write_baseline
from tests.helpers.gate import BASELINE, SmallGate
from tests.helpers.projects import commit, git

BID = "self.send(NEXT, Token(self.id))"
NEW_FIELD = (
    "class Token(Message, frozen=True):\n    id: int",
    "class Token(Message, frozen=True):\n    id: int\n    hops: int = 0",
)


@pytest.fixture
def regress(tmp_path, monkeypatch, capsys):
    regress = SmallGate(tmp_path, monkeypatch, capsys, ["under none with ids=ascending n=7", "under none n=4"])
    regress(update=True)
    return regress


def test_a_new_field_shows_as_payload(regress):
    sample = read_baseline(BASELINE).entries["mine.py:LCR under none n=4"]
    code, said = regress(*NEW_FIELD)
    assert code == 1
    before, now = map(float, re.search(r"first election +4 +payload bytes +(\S+) +(\S+)", said).groups())
    assert before == pytest.approx(sample.counts["payload bytes"].mean, abs=0.05)
    assert now - before == pytest.approx(sample.counts["Token"].mean, abs=0.1), "one byte in each token"


def test_a_reviewer_reads_the_change_in_the_first_lines(regress):
    before = BASELINE.read_text()
    regress(update=True)
    assert BASELINE.read_text() == before
    _, said = regress(BID, f"{BID}; {BID}", update=True, because="twice")
    then, now = re.search(r"first election +4 +(\S+) +(\S+)", said).groups()
    changes = list(unified_diff(before.splitlines(), BASELINE.read_text().splitlines(), n=0))[3:5]
    assert changes[0].startswith(f'- "mine.py:LCR | first election": "{then} messages, ')
    assert changes[1].startswith(f'+ "mine.py:LCR | first election": "{now} messages, ')
    assert next(iter(json.loads(BASELINE.read_text()))) == "mine.py:LCR | first election"


def test_the_tables_of_two_algorithms_merge_without_a_conflict(tmp_path):
    def write(bully, ring):
        entries = {"bully all n=4": 15, "bully | first election": bully, "ring | first election": ring}
        write_baseline(tmp_path / "b.json", entries)
        return commit(tmp_path, "update", {})

    base = write("1 messages", "1 messages")
    theirs = write("2 messages", "1 messages")
    git(tmp_path, "reset", "--hard", base)
    write("1 messages", "3 messages")
    git(tmp_path, "merge", "--no-edit", theirs)
    merged = read_baseline(tmp_path / "b.json")
    assert [*merged.entries.values()] == ["2 messages", "3 messages", 15]
    assert merged.labels == ["bully", "ring"]
