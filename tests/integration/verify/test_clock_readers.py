"""The model checker has no time, so it gives way to timelines when a node reads `self.now`."""

import json

import pytest

from bench.oracle.checked_simulation import CheckedSimulator, NonconformingError
from bench.verify import timeline_options
from bench.verify.conformance.model_checks import check_interleavings
from bench.verify.purity import check_pickling, check_purity
from tests.helpers.commands import bench
from tests.helpers.nightly import parametrize

MODULE = "tests.user_algorithms.timed"


@parametrize(
    ("name", "timelines", "code", "reason"),
    [
        ("Hesitant", 20, 0, "no violation in 20 timelines"),  # it handles no fault
        ("Impatient", 20, 1, "two leaders in one election"),  # it is safe if no time passes
        ("Hesitant", 0, 3, "only timelines can check it"),
    ],
    nightly=[("PunctualLease", 20, 0, "no violation in 20 timelines")],  # it reads in `init`
)
def test_the_timelines_decide(name, timelines, code, reason, tmp_path):
    words = ("-a", f"{MODULE}:{name}", "--timelines", str(timelines), "-o", str(tmp_path), "--json")
    (system,) = json.loads(bench("verify", *words, code=code).stdout)["systems"]
    assert reason in system["reason"]
    assert any(it.startswith("no model check") and "timed.py, line" in it for it in system["limits"])


@pytest.mark.parametrize("command", [("verify", "--replay", "", "-a"), ("play", "-o", "game.html")])
def test_what_only_the_model_checker_can_do_is_refused(command, tmp_path):
    words = [str(tmp_path / it) if it.endswith(".html") else it for it in command]
    (line,) = bench(*words, f"{MODULE}:PunctualLease", code=2).stderr.splitlines()
    assert "reads self.now" in line
    assert list(tmp_path.iterdir()) == []


@pytest.mark.nightly
def test_the_conformance_checks_keep_the_time(monkeypatch):
    monkeypatch.setattr(timeline_options, "DEFAULT_TIMELINES", 20)
    engine = CheckedSimulator()
    for check in (check_purity, check_pickling, check_interleavings):
        check(f"{MODULE}:Hesitant", engine)
    check_pickling(f"{MODULE}:Impatient", engine)
    with pytest.raises(NonconformingError, match="two leaders in one election"):
        check_interleavings(f"{MODULE}:Impatient", engine)
