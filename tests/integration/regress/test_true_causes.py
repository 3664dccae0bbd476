"""A verdict names what has really gone wrong."""

from pathlib import Path

import pytest

from bench.errors import BadInputError
from bench.regress.exact_checks import check_heartbeats, check_idle
from bench.regress.root_cause import find_increase
from bench.regress.sampled.cases import parse_case_name
from bench.regress.sampled.mean_comparison import MeanChange
from bench.regress.sampled.samples import CountSample, Mean, Measure
from bench.regress.sampled_gate import SampleJob
from bench.trial.traffic_rule import mark_replacements
from tests import ROOT
from tests.helpers import announcing_leader as leader
from tests.helpers import raft_edits as edits
from tests.helpers.gate import SmallGate

ENDLESS = "all nodes agree on a leader, but messages never stop (mostly Won)"
PROGRAMS = ROOT / "bench/docs/programs"


@pytest.mark.parametrize(
    ("rises", "savings", "marks"),
    [
        ([4, 5, 0], [4, 4, 4], [True, False, False]),
        ([4, 0], [0, 4], [False, False]),  # saved in another trial
        ([4, 4], [4, -3], [False, False]),  # saved by chance
        ([-4], [-4], [False]),
    ],
)
def test_heartbeats_replace_only_what_the_same_trial_has_saved(rises, savings, marks):
    assert mark_replacements(rises, savings) == marks


@pytest.mark.nightly
def test_a_repeated_announcement_is_named(tmp_path, monkeypatch, capsys):
    regress = SmallGate(tmp_path, monkeypatch, capsys, ["under none n=3"])
    regress(source=leader.SOURCE, update=True)
    code, said = regress(*leader.REPEATS, source=leader.SOURCE)
    assert (code, "(mostly Alive; apart from heartbeats, mostly Won)" in said) == (1, True)
    for check in (check_heartbeats, check_idle):
        (measured,) = check("mine.py:Mine")
        assert measured.lapse.startswith(ENDLESS)


def test_a_quorum_of_half_the_nodes_is_named_and_not_offered_for_acceptance(tmp_path, monkeypatch, capsys):
    regress = SmallGate(tmp_path, monkeypatch, capsys, ["under partition:halves,for=40ms n=6"])
    regress(source=edits.RAFT, update=True)
    # In the first election, such a quorum would violate safety, which says more
    too_small = "def is_majority(self, others): return others + self.was_led >= self.n // 2"
    code, said = regress(source=f"{edits.RAFT}\n    {too_small}\n")
    assert (code, "3 of 6 nodes elect a leader without a majority" in said, "--because" in said) == (1, True, False)
    code, said = regress(*edits.MORE_HEARTBEATS, source=edits.RAFT)
    assert (code, "majority" in said, "--because" in said) == (1, False, True)


@pytest.mark.parametrize(("asks", "blamed"), [(Mean(4, 0), "Ask"), (Mean(3.6, 1.73), "Vote")])
def test_replies_are_not_blamed_for_added_requests(asks, blamed):
    def make_sample(ask, vote):
        return CountSample(20, {"Ask": ask, "Ask after a time-out": ask, "Vote": vote, "Vote after Ask": vote})

    before, now = make_sample(Mean(3, 1.73), Mean(1, 0)), make_sample(asks, Mean(2, 0))
    assert find_increase(Measure.MESSAGES, [MeanChange("Vote", 1, 2)], before, now).kind == blamed


def test_a_bad_status_names_its_case(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("ballot.py").write_text((PROGRAMS / "ballot.py").read_text())
    adapter = (PROGRAMS / "measure_ballot.py").read_text()
    Path("bad_status.py").write_text(adapter.replace("return self.member.leader,", 'return "nobody", 1 +'))
    case = parse_case_name("bad_status.py:Ballot", " under leader-crash n=3")
    with pytest.raises(BadInputError, match=r"status names the leader 'nobody'.*\(case under leader-crash n=3: "):
        SampleJob(case, None).run()
