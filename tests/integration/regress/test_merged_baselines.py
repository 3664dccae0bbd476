"""`--update` resolves a conflict between a branch that renames an algorithm and one that edits it."""

import shlex
import subprocess
from pathlib import Path

import pytest

from bench.errors import BadInputError
from bench.regress import main
from bench.regress.baseline import identity_of, read_baseline
from bench.trial import resolve
from tests.helpers.gate import BASELINE, LCR, SmallGate
from tests.helpers.nightly import parametrize
from tests.helpers.projects import commit, git

BID = "self.send(NEXT, Token(self.id))"
LOUDER = LCR.replace(BID, f"{BID}; self.send(NEXT, Token(0))")
REASON = "a second token"
HERE = Path()
FIRST = "mine.py:LCR"
# Its entries lie between those of FIRST and of a name that begins with z
OTHER = "other.py:Other"


@pytest.fixture
def update(tmp_path, monkeypatch, capsys):
    SmallGate(tmp_path, monkeypatch, capsys, ["under none n=4", "under none n=5"])
    git(HERE, "init", "-b", "main")
    Path(".gitignore").write_text("*.bak\n*.pyc\n")
    Path("mine.py").write_text(LCR)
    Path("other.py").write_text(
        LCR.replace("class LCR", "class Other").replace("Leader", "Winner").replace("_leader", "_winner")
    )

    def run(names, because=None, update=True):
        resolve.refresh()
        return main.run_and_judge(names, str(BASELINE), update, None, None, None, True, False, because=because)

    return run


def merge(*words):
    with pytest.raises(subprocess.CalledProcessError):
        git(HERE, *words)
    assert read_baseline(BASELINE).conflicted


def rename(name):
    file, class_name = name.split(":")
    Path(file).parent.mkdir(exist_ok=True)
    Path("mine.py").unlink()
    Path(file).write_text(LCR.replace("class LCR", f"class {class_name}"))


def diverge(update, change, louder=LOUDER):
    """Make the branch `names` with `change`, and let `main` accept more messages."""
    assert update(f"{FIRST},{OTHER}") == 0
    commit(HERE, "change", {})
    git(HERE, "checkout", "-b", "names")
    change()
    commit(HERE, "change", {})
    git(HERE, "checkout", "main")
    Path("mine.py").write_text(louder)
    assert update(FIRST, REASON) == 0
    commit(HERE, "change", {})


def read_advice(update, names):
    """Return the algorithms of the command that the gate advises for a conflict."""
    with pytest.raises(BadInputError, match="unresolved merge conflicts") as refusal:
        update(names, update=False)
    words = shlex.split(str(refusal.value).rpartition("with: ")[2])
    return words[words.index("-a") + 1]


@parametrize("way", ["merge main"], nightly=["merge names", "rebase main"])
@parametrize("name", ["mine.py:Ring", "zoo.py:LCR"], nightly=["more.py:LCR", "src/more.py:LCR", "src/mine.py:LCR"])
def test_an_update_keeps_what_the_other_branch_accepted(update, name, way):
    diverge(update, lambda: (rename(name), update(name)))
    git(HERE, "checkout", "main" if way == "merge names" else "names")
    merge(*way.split())
    assert read_advice(update, OTHER) == name
    assert update(name) == 0
    assert update(f"{name},{OTHER}", update=False) == 0
    merged = read_baseline(BASELINE)
    (label,) = set(merged.labels) - {OTHER}
    assert identity_of(merged.entries, label).file == name.split(":")[0]
    assert merged.entries[f"{label} rose because"].startswith(f"{REASON} (worst: ")


def test_one_branch_may_rename_both_the_class_and_a_message(update):
    def rename_both(source):
        return source.replace("class LCR", "class Ring").replace("Leader", "Chief").replace("_leader", "_chief")

    # Only among four nodes, so that git merges the table, which shows five, without a conflict
    louder = LCR.replace(BID, f"{BID}; self.n == 4 and self.send(NEXT, Token(0))")
    louder = louder.replace('failures="none",', 'failures="none", knows=("n",),')
    diverge(update, lambda: (Path("mine.py").write_text(rename_both(LCR)), update("mine.py")), louder)
    merge("merge", "names")
    Path("mine.py").write_text(rename_both(louder))
    assert update("mine.py") == update("mine.py", update=False) == 0
    assert "Leader" not in BASELINE.read_text()


def test_a_rise_that_no_branch_accepted_still_fails(update):
    diverge(update, lambda: (rename("mine.py:Ring"), update("mine.py")))
    merge("merge", "names")
    Path("mine.py").write_text(Path("mine.py").read_text().replace(BID, f"{BID}; self.send(NEXT, Token(0))"))
    assert update("mine.py") == 1


def test_a_deleted_algorithm_leaves_nothing_to_another(update):
    def delete():
        Path("mine.py").unlink()
        BASELINE.unlink()
        update(OTHER)

    diverge(update, delete)
    merge("merge", "names")
    Path("mine.py").unlink()
    assert read_advice(update, OTHER) == OTHER
    assert update(OTHER) == 0
    merged = read_baseline(BASELINE)
    assert (merged.labels, REASON in merged.entries.values()) == ([OTHER], False)
