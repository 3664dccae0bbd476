"""A change to exponentially many messages fails in the smallest case first."""

from tests.helpers.gate import SmallGate

FORWARD = "            self.send(NEXT, msg)\n        elif"
# The winner's token doubles at each hop
STORM = (FORWARD, "            self.send(NEXT, msg); self.send(NEXT, msg)\n        elif")


def test_the_smallest_case_runs_first(tmp_path, monkeypatch, capsys):
    regress = SmallGate(tmp_path, monkeypatch, capsys, ["under none n=11", "under none n=3"])
    regress(update=True)
    code, said = regress(*STORM, exit_first=True)
    assert (code, "WORSE mine.py:LCR under none n=3" in said) == (1, True)
