"""An algorithm keeps its entries through renames, and never takes those of another."""

from dataclasses import make_dataclass
from pathlib import Path

import msgspec
import pytest

from algorithms.model import Message
from bench.regress.baseline import Baseline
from bench.regress.baseline_identity import identify, match_algorithms
from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.payload import encode_payload
from bench.regress.sampled.samples import make_sample, simulate_trials
from bench.trial import resolve
from tests import ROOT

SOURCE = (ROOT / "bench/docs/programs/lcr.py").read_text()
PATH = Path("baseline.json")


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(name, source=SOURCE):
    file, class_name = name.split(":")
    Path(file).parent.mkdir(exist_ok=True)
    Path(file).write_text(source.replace("class LCR", f"class {class_name}"))
    resolve.refresh()
    return name


def record(*names):
    """Add the algorithms to a baseline one by one. The count of each is its number."""
    stored = Baseline()
    for number, name in enumerate(names):
        stored, labels, _ = match_algorithms(stored, PATH, [write(name)], update=True)
        stored.entries |= {f"{labels[name]} is": identify(name, PATH), f"{labels[name]} all n=4": number}
    return stored


def look_up(stored, name, update=True):
    stored, labels, _ = match_algorithms(stored, PATH, [name], update)
    return stored.entries.get(f"{labels[name]} all n=4")


def test_files_of_one_name_have_entries_of_their_own(tmp_path):
    names = ("a/elect.py:LCR", "b/elect.py:LCR", "elect.py:LCR")
    stored = record(*names)
    assert [look_up(stored, name) for name in names] == [0, 1, 2]
    assert [look_up(stored, f"{tmp_path}/{name}") for name in names] == [0, 1, 2]


def test_a_copy_is_compared_with_the_original_but_does_not_replace_it():
    stored = record("elect.py:LCR")
    copy = write("changed/elect.py:LCR")
    assert (look_up(stored, copy, update=False), look_up(stored, copy)) == (0, None)


@pytest.mark.parametrize("has_identity", [True, False], ids=["today's baseline", "earlier baseline"])
@pytest.mark.parametrize("renamed", ["ring.py:LCR", "elect.py:Ring", "src/elect.py:LCR", "src/ring.py:Ring"])
def test_entries_follow_a_rename(renamed, has_identity):
    stored = record("other.py:LCR", "elect.py:LCR")
    if not has_identity:
        stored = Baseline({case: entry for case, entry in stored.entries.items() if isinstance(entry, int)})
    Path("elect.py").unlink()
    assert look_up(stored, write(renamed)) == 1


def test_an_ambiguous_rename_names_the_entries_that_are_left():
    stored = record("one.py:LCR", "two.py:LCR")
    Path("one.py").unlink()
    Path("two.py").unlink()
    (note,) = match_algorithms(stored, PATH, [write("three.py:LCR")], update=True).notes
    assert "one.py:LCR, two.py:LCR" in note


def test_a_renamed_message_keeps_its_cases_and_counts():
    def sample(kind):
        case = SampledCase("elect.py:LCR", 5, f"crash-at:{kind},nth=2")
        return f"elect.py:LCR{case.name}", make_sample(simulate_trials((case, range(5))))

    stored = record("elect.py:LCR")
    stored.entries.update([sample("Token")])
    name = write("elect.py:LCR", SOURCE.replace("Token", "Candidature").replace("on_token", "on_candidature"))
    case, now = sample("Candidature")
    assert match_algorithms(stored, PATH, [name], update=False).baseline.entries[case].counts == now.counts


def test_no_name_is_part_of_a_payload():
    def encode(name):
        inner = msgspec.defstruct(name, [name], bases=(Message,), frozen=True)
        record = make_dataclass(name, [name])
        return encode_payload(inner((inner(1), {2: record(3)})))

    assert encode("a") == encode("much_longer") == msgspec.msgpack.encode([[[1], {2: [3]}]])
