"""The study of rankings notices a cell that depends on where a cut falls."""

import pytest

from bench.tools.studies import rankings


@pytest.mark.parametrize(("detector", "holds"), [("heartbeat:probe=all", True), ("heartbeat", False)])
def test_only_a_profile_that_probes_all_nodes_holds(monkeypatch, detector, holds):
    monkeypatch.setattr(rankings, "MATRIX_TRIALS", 1)
    monkeypatch.setattr(rankings, "SIMULATED", {"engine": "simulate", "algorithms": "ring"})
    rows, held = rankings.vary_fault("partition:minority,for=2s", detector)
    assert held == holds
    assert [side for _, side, *_ in rows] == ["first", "next", "spread"]


def test_the_study_has_the_size_of_the_fault_matrix():
    assert any("partition" in fault for fault in rankings.list_faults())
