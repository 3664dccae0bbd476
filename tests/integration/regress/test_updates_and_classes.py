"""The gate as a user meets it: updates, complexity classes that are measured, and large parameters."""

import io
import json
from pathlib import Path

import pytest

from algorithms.model import Formula
from bench.regress import gate, main, sampled_gate
from bench.regress.baseline import BASELINE, read_baseline
from bench.regress.complexity_limits import check_class, check_scaling, measure_series
from bench.regress.sampled.cases import SampledCase
from bench.regress.stored_cases import read_cases
from tests import ROOT
from tests.helpers.gated_algorithms import ALL_RANDOM, CALL_AGAIN, WAKE, write_flood_max, write_roll_call
from tests.helpers.nightly import parametrize

# The mean with random ids, when all nodes start
MEAN_CLASSES = {
    "O(n log n)": "hirschberg_sinclair franklin dolev_klawe_rodeh peterson higham_przytycka itai_rodeh afek_gafni",
    "O(n²)": "bully ring lamport randomized lelann paxos viewstamped invitation",
}


def test_an_update_writes_nothing_while_a_case_is_broken(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(sampled_gate, "list_cases", lambda name, _: [SampledCase(name, 5, "leader-crash")])
    monkeypatch.setattr(gate, "map_parallel", map)
    monkeypatch.setattr("bench.regress.worst_cases.WORST_SIZES", ())
    name = write_roll_call(tmp_path / "mine.py", 'all=Bounds("≤ 3n")')
    path = tmp_path / "baseline.json"
    assert main.run_and_judge(name, str(path), True, None, None, None, True, False, because="so") == 1
    assert "not rewritten" in capsys.readouterr().out
    assert not path.exists()


@pytest.fixture
def short_series(monkeypatch: pytest.MonkeyPatch) -> None:
    """Measure each series twice up to 64 nodes."""
    monkeypatch.setattr("bench.regress.complexity_limits.SCALING_SIZES", (8, 16, 32, 64))
    monkeypatch.setattr("bench.regress.complexity_limits.SCALING_TRIALS", 2)


@pytest.mark.usefixtures("short_series")
def test_a_quadratic_algorithm_cannot_claim_n_log_n(tmp_path: Path) -> None:
    results = list(check_scaling(write_roll_call(tmp_path / "mine.py", 'all=Bounds("O(n log n)")')))
    assert [(result.messages, bool(result.wrong)) for result in results] == [(64 * 63, True)] * 4


@pytest.mark.usefixtures("short_series")
@parametrize(
    ("declared", "series", "fails"),
    [("O(mD)", "all random", False), ("O(m)", "all random", True)],
    nightly=[("O(nD)", "all random on a hypercube", True), ("O(m log m)", "all random on a hypercube", False)],
)
def test_a_class_in_links_and_diameter_is_enforced(tmp_path: Path, declared: str, series: str, fails: bool) -> None:
    results = {it.name: it for it in check_scaling(write_flood_max(tmp_path / "mine.py", declared))}
    assert bool(results[f" within {declared} {series} n=64"].wrong) == fails


@parametrize(
    ("name", "declared"),
    [("chang_roberts", "O(n log n)")],
    nightly=[(name, text) for text, names in MEAN_CLASSES.items() for name in names.split()],
)
def test_a_textbook_algorithm_is_in_its_class(name: str, declared: str) -> None:
    totals, _ = measure_series(name, ALL_RANDOM)
    assert check_class(ALL_RANDOM, totals, Formula(declared)).wrong == []
    lower = "O(√n)" if declared == "O(n log n)" else "O(n log n)"
    assert check_class(ALL_RANDOM, totals, Formula(lower)).wrong


def test_a_message_that_only_a_large_parameter_causes_fails(tmp_path: Path) -> None:
    source = (ROOT / "algorithms/complete/lamport.py").read_text()
    send = "self.broadcast(Coordinator(stamp, self.id))"
    (tmp_path / "loud.py").write_text(source.replace(send, f"{send}; self.logical_clock > 50 and {send}"))
    name = f"{tmp_path}/loud.py:Lamport"
    known = read_baseline(ROOT / BASELINE).entries
    sampled = sampled_gate.SampledGate(read_cases(name, "lamport", known))
    jobs = [job for job in sampled.jobs if job.case.parameters]
    failed, *_ = (it for job in jobs for it in sampled.judge(job, job.run()) if it.fails)
    assert failed.name.startswith("lamport[clock=random:100]")
    assert failed.move.increase
    assert failed.move.increase.kind == "Coordinator"


@pytest.mark.nightly
def test_an_accepted_update_passes_in_every_output(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sampled_gate, "list_cases", lambda name, _: [SampledCase(name, 5, "leader-crash")])
    monkeypatch.setattr(gate, "map_parallel", map)
    (tmp_path / "changed").mkdir()
    before = write_roll_call(tmp_path / "mine.py", None)
    after = write_roll_call(tmp_path / "changed/mine.py", None, WAKE + CALL_AGAIN)
    assert main.run_and_judge(before, None, True, None, None, None, True, False) == 0
    Path("mine.py").unlink()
    as_json = io.StringIO()
    code = main.run_and_judge(after, None, True, "j.xml", None, "m.md", True, False, because="twice", as_json=as_json)
    assert code == 0
    assert {case["verdict"] for case in json.loads(as_json.getvalue())["cases"]} == {"PASS"}
    assert "<failure" not in Path("j.xml").read_text()
    assert Path("m.md").read_text().startswith("✅")
    assert "18 accepted, because twice" in Path("m.md").read_text()
