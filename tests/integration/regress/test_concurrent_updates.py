"""An update loses nothing that others wrote to the baseline while the gate ran."""

import os
import stat
from concurrent.futures import ThreadPoolExecutor

import pytest

from bench._support import atomic_write
from bench.errors import BadInputError
from bench.regress.baseline import read_baseline, write_baseline, write_update

RING, BULLY, RAFT = "ring all n=4", "bully all n=4", "raft all n=4"


@pytest.fixture
def path(tmp_path):
    write_baseline(tmp_path / "b.json", {RING: 8, BULLY: 15})
    return tmp_path / "b.json"


@pytest.mark.parametrize("theirs", [{RING: 8, BULLY: 14, RAFT: 6}, {RING: 8}, {RING: 7, BULLY: 15}])
def test_changes_to_other_algorithms_and_the_same_change_are_kept(path, theirs):
    read = read_baseline(path)
    write_baseline(path, theirs)
    write_update(path, read, read.entries | {RING: 7}, ["ring"])
    assert read_baseline(path).entries == theirs | {RING: 7}


@pytest.mark.parametrize(
    ("pulled", "reason"),
    [
        (f'{{"{RING}": 6, "{BULLY}": 15}}', "the entries of ring in .* have changed"),
        (f'{{"{RING}": 8,\n<<<<<<< a\n"{BULLY}": 1\n=======\n"{BULLY}": 2\n>>>>>>> b\n}}', "merge conflicts"),
    ],
)
def test_a_change_that_cannot_be_kept_refuses_the_update(path, pulled, reason):
    read = read_baseline(path)
    path.write_text(pulled)
    with pytest.raises(BadInputError, match=reason):
        write_update(path, read, read.entries, ["ring"])
    assert (path.read_text(), list(path.parent.iterdir())) == (pulled, [path])


def test_updates_at_the_same_moment_take_turns(path):
    read = read_baseline(path)
    added = {f"new{number} all n=4": number for number in range(8)}

    def update(case):
        write_update(path, read, read.entries | {case: added[case]}, [case.split()[0]])

    with ThreadPoolExecutor(len(added)) as pool:
        list(pool.map(update, added))
    assert read_baseline(path).entries == read.entries | added


def test_a_lock_that_was_left_behind_is_named(path, monkeypatch):
    monkeypatch.setattr(atomic_write, "LOCK_TIMEOUT_S", 0)
    path.with_name("b.json.lock").touch()
    with pytest.raises(BadInputError, match=r"remove .*b\.json\.lock"):
        write_update(path, read_baseline(path), {RING: 7}, ["ring"])
    assert read_baseline(path).entries[RING] == 8


@pytest.mark.skipif(os.name == "nt", reason="Windows has no such permissions")
def test_the_file_and_its_backup_keep_the_mode(path):
    path.chmod(0o660)
    write_update(path, read_baseline(path), {RING: 7}, ["ring"])
    assert [stat.S_IMODE(it.stat().st_mode) for it in path.parent.iterdir()] == [0o660, 0o660]
