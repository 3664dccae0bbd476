"""`verify` combines the faults that textbook bugs need, and gives no PASS for a fault that never happened."""

from pathlib import Path

import pytest

from bench.verify.explorer.search import explore
from bench.verify.main import examine_size
from bench.verify.model_variations import list_samples, list_variations
from bench.verify.options import VerifyOptions, make_system
from tests import ROOT


@pytest.mark.parametrize("budget", ["recoveries", "losses", "duplicates"])
def test_early_timers_are_searched_with_what_was_asked_for(budget: str) -> None:
    options = VerifyOptions(algorithms=("raft",), nodes=(3,), **{budget: 2})
    system = make_system(options, "raft", (1, 2, 3))
    explore(system, 100)
    needed = [it.options for it in list_variations(options, system) if it.is_needed]
    assert any(it.late and it.crashes == 1 and getattr(it, budget) == 2 for it in needed)


def test_no_variation_has_options_that_its_replay_would_refuse() -> None:
    options = VerifyOptions(algorithms=("raft",), nodes=(3,), early_timers=1)
    system = make_system(options, "raft", (1, 2, 3))
    explore(system, 100)
    late = [it.options for it in (*list_variations(options, system), *list_samples(options, system)) if it.options.late]
    assert {it.early_timers for it in late} == {0}


@pytest.mark.parametrize(
    ("recoveries", "outcome", "says"),
    [(0, "PASS", "tolerates 0 crashed nodes"), (1, "INCONCLUSIVE", "no node crashed")],
)
def test_a_fault_that_could_not_happen_is_not_passed(recoveries: int, outcome: str, says: str) -> None:
    options = VerifyOptions(algorithms=("raft",), nodes=(2,), recoveries=recoveries, walks=1, ids="random")
    finding = examine_size(options, "raft", 2, print)
    assert finding.outcome == outcome
    assert says in finding.reason


def test_a_handler_that_no_engine_calls_is_not_passed(tmp_path: Path) -> None:
    source = (ROOT / "bench/docs/programs/rollcall.py").read_text()
    (tmp_path / "usurp.py").write_text(f"{source}\n    def on_recover(self, record):\n        self.elect(self.id)\n")
    name = f"{tmp_path}/usurp.py:RollCall"
    finding = examine_size(VerifyOptions(algorithms=(name,), nodes=(2,), recoveries=1), name, 2, print)
    assert finding.outcome == "INCONCLUSIVE"
    assert 'never reached: on_recover; with failures="none"' in finding.reason
