"""The gate: it passes what is sound, says what is wrong, and keeps its baseline in order."""

import re
from pathlib import Path
from xml.etree import ElementTree

import msgspec
import pytest

from algorithms import ALGORITHMS
from bench.engines.processes.launcher_client import LauncherClient
from bench.errors import BadInputError
from bench.oracle.checked_simulation import CheckedSimulator
from bench.oracle.theorem_check import Runner, check_trial, max_messages
from bench.regress.baseline import algorithm_label, read_baseline, write_baseline
from bench.regress.case_lines import describe_case
from bench.regress.ci_files import write_gate_junit, write_gate_summary
from bench.regress.conclusion import format_totals, judge_cases
from bench.regress.exact_cases import make_case_scenario, make_cases
from bench.regress.exact_checks import check_bounds, check_mean
from bench.regress.growth import fit_growth
from bench.regress.judge import judge_case
from bench.regress.measurements import GoneCase
from bench.regress.sampled.cases import SAMPLED_FAULTS, SampledCase, parse_case_name
from bench.regress.sampled.grid import list_cases
from bench.regress.sampled.mean_comparison import compare_means, select_decisive, z_threshold
from bench.regress.sampled.samples import MIN_TRIALS, CountSample, Mean, make_sample, simulate_trials
from bench.regress.show_side_by_side import format_side_by_side
from bench.trial.faults.catalogue import FAULTS
from tests.helpers.gate_results import compare_sampled_case, conclude, judge_count

# -- what it says ----------------------------------------------------------------------------------------------------


def test_an_election_is_shown_also_if_git_has_no_earlier_version(tmp_path: Path) -> None:
    shown = list(format_side_by_side("ring", " all n=2", tmp_path / "baseline.json"))
    # The second holds without git, or outside a clone
    assert shown[0].startswith(("now (git has no ring.py", "now (git has no history of ring.py"))
    assert any("sends Election" in line for line in shown)


def test_every_case_is_counted_once_and_only_worse_ones_fail(tmp_path: Path) -> None:
    passing = [
        judge_count("ring one n=4", 4, before=8),
        judge_count("ring one n=5", 10, before=10),
        judge_count("ring one n=6", 12),
        judge_case(GoneCase(name="ring one n=7", before=14)),
        judge_count("ring mean n=16", 99, varies=True),
    ]
    assert judge_cases(passing) == "PASS"
    stalled = judge_count("ring one n=8", 16, before=16, stall="the machine stalled")
    assert judge_cases([*passing, stalled]) == "INCONCLUSIVE"
    failing = [judge_count("ring all n=4", 12, before=8), judge_count("ring all n=5", 12, ["wrong"], before=8)]
    assert judge_cases([stalled, *failing]) == "FAIL"
    totals = "7 cases: 1 broken, 1 worse, 1 invalid, 1 better, 1 unchanged, 1 new, 1 gone"
    assert format_totals([*passing, stalled, *failing]) == totals
    write_gate_junit(tmp_path / "gate.xml", conclude(passing + failing, tmp_path))
    assert ElementTree.parse(tmp_path / "gate.xml").getroot().get("failures") == "2"


def test_the_summary_lists_the_smallest_failures_on_a_new_line(tmp_path: Path) -> None:
    summary = tmp_path / "summary.md"
    summary.write_text("an earlier step")
    worse = [judge_count(f"ring all n={n}", n**3, before=2 * n, algorithm="ring") for n in range(30, 1, -1)]
    write_gate_summary(summary, conclude([*worse, judge_count("ring one n=4", 4, before=8)], tmp_path))
    earlier, head, _table, first, *_ = summary.read_text(encoding="utf-8").split("\n\n")
    assert (earlier, head) == ("an earlier step", "❌ **Message counts.** FAIL: 30 cases: 29 worse, 1 better")
    assert first == "Start with ring all n=2: 4 -> 8, +100.0 %"
    assert re.findall(r"\| ring (\w+ n=\d+)", summary.read_text(encoding="utf-8")) == [
        *(f"all n={n}" for n in range(2, 7)),
        "one n=4",
    ]


def test_a_case_of_a_recovery_can_be_shown(tmp_path: Path) -> None:
    assert "Newer" in list(format_side_by_side("ring", " return n=4", tmp_path / "b.json"))[1]


def test_junit_is_well_formed_whatever_an_exception_says(tmp_path: Path) -> None:
    wrong = judge_count("x n=2", 1, ["\x1b[31mred & <b>\x00\ud800\x1b[0m\nnext"])
    write_gate_junit(tmp_path / "gate.xml", conclude([wrong], tmp_path))
    (failure,) = ElementTree.parse(tmp_path / "gate.xml").iter("failure")
    assert failure.text == "\\x1b[31mred & <b>\\x00\\ud800\\x1b[0m\nnext"
    assert describe_case(wrong).count("\n") == 0


# -- the baseline ----------------------------------------------------------------------------------------------------


def test_a_baseline_is_never_written_with_less_in_it_unless_a_copy_is_kept(tmp_path: Path) -> None:
    path = tmp_path / "baseline.json"
    write_baseline(path, {"ring all n=4": 8, "ring all n=5": 10})
    write_baseline(path, {"ring all n=4": 7, "ring all n=5": 10})
    assert [*tmp_path.iterdir()] == [path]
    write_baseline(path, {"ring all n=4": 7})
    assert read_baseline(tmp_path / "baseline.json.1").entries == {"ring all n=4": 7, "ring all n=5": 10}
    assert read_baseline(path).entries == {"ring all n=4": 7}
    path.write_text('{\n "ring all n=4": 8\n "ring all n=5": 10\n}')
    with pytest.raises(BadInputError, match="is not a baseline: line 3: "):
        write_baseline(path, {})


def test_a_baseline_that_is_too_high_is_named(tmp_path: Path) -> None:
    (warning,) = conclude([judge_count("ring all n=4", 8, before=99)], tmp_path).warnings
    assert "b.json is out of date in 1 case: 1 better" in warning


@pytest.mark.parametrize(
    "data",
    [b'\xef\xbb\xbf{"ring all n=4": 8}', '{"ring all n=4": 8}'.encode("utf-16"), b'{"ring all n=4": 8.0}'],
    ids=["byte-order mark", "utf-16", "with a point"],
)
def test_a_baseline_that_an_editor_has_saved_is_read(tmp_path: Path, data: bytes) -> None:
    (tmp_path / "baseline.json").write_bytes(data)
    assert read_baseline(tmp_path / "baseline.json").entries == {"ring all n=4": 8}


def test_a_merge_conflict_is_named_and_resolved(tmp_path: Path) -> None:
    path = tmp_path / "baseline.json"
    write_baseline(path, {"bully all n=4": 15, "ring all n=4": 8, "ring all n=5": 10})
    lines = path.read_text().splitlines()
    lines[2:3] = ["<<<<<<< HEAD", ' "ring all n=4": 9,', "=======", lines[2], ">>>>>>> louder"]
    path.write_text("\n".join(lines) + "\n")
    torn = read_baseline(path)
    assert torn.conflicted == ["ring"]
    assert torn.entries == {"bully all n=4": 15, "ring all n=4": 9, "ring all n=5": 10}  # the higher was accepted
    with pytest.raises(BadInputError, match=r"merge conflicts; .* -a ring .* --update"):
        torn.check_no_conflict(path, {"ring": "ring"}, update=False)
    with pytest.raises(BadInputError, match="also concern ring"):
        torn.check_no_conflict(path, {"bully": "bully"}, update=True)
    torn.check_no_conflict(path, {"ring": "ring"}, update=True)


def test_the_algorithm_of_a_case() -> None:
    for label in ("ring", "./my elector", "my lab/rollcall.py:RollCall", "bench.x:Ring"):
        for case in (" all n=4", "[a=b] worst n=16", " on grid one n=5", " under loss:0.1 n=6", " rose because"):
            assert algorithm_label(label + case) == label


# -- what it compares ------------------------------------------------------------------------------------------------


def test_every_fault_and_parameter_is_tried() -> None:
    faults = {name for name, fault in FAULTS.items() if "algorithms" in fault.applies_to}
    assert {*SAMPLED_FAULTS, "strike", "observe", "random-pauses", "drift"} == faults, (
        "see SAMPLED_FAULTS in bench/regress/sampled/cases.py"
    )
    for name, node_class in ALGORITHMS.items():
        candidates = list(list_cases(name))
        assert {key for it in candidates for key, _ in it.parameters} == set(node_class.parameters), name
        assert all(
            parse_case_name(name, it.name) == msgspec.structs.replace(it, window=None, seed=0) for it in candidates
        )


def test_a_mean_that_moved_shows_and_one_that_did_not_stays_silent() -> None:
    before = CountSample(400, {"Ok": Mean(10, 1), "bytes": Mean(90, 0), "failed": Mean()}, 1)
    limit = z_threshold([before] * 100)
    assert 4 < limit < 5
    moved = {"Ok": Mean(10.5, 1), "bytes": Mean(90, 0), "failed": Mean(0.01, 0.1)}
    changes = {it.kind: it for it in compare_means(before, CountSample(400, moved, 2))}
    assert changes["Ok"].z_score > limit > changes["failed"].z_score
    assert str(changes["Ok"]) == "10 -> 10.5 Ok, +5.0 %"
    assert "bytes" not in changes
    new = CountSample(400, before.counts | {"Nack": Mean(2, 0)}, 2)
    assert [it.z_score for it in compare_means(before, new)] == [float("inf")]


@pytest.mark.parametrize(
    ("counts", "status"),
    [
        ({"Ask": 30720, "Won": 64, "Won after Ask": 64}, "unchanged"),
        ({"Ask": 30720, "Elected": 64, "Elected after a time-out": 64}, "unchanged"),
        ({"Ask": 30000, "Won": 128, "Won after Ask": 128}, "better"),
        ({"Ask": 30720, "Won": 128, "Won after Ask": 64, "Won after a time-out": 64}, "worse"),
        ({"Ask": 30720, "Won": 64, "payload bytes": 1}, "worse"),
        ({"Ask": 30720, "failed": 1}, "worse"),
    ],
    ids=["other cause", "other type", "fewer in total", "sent twice", "more bytes", "no leader"],
)
def test_the_total_decides_and_causes_only_explain(counts: dict[str, int], status: str) -> None:
    before = make_sample([{"Ask": 30720, "Won": 64, "Won after a time-out": 64}])
    result = compare_sampled_case("mine", SampledCase("ring", 65, "none"), before, make_sample([counts]), 5)
    assert result.status == status
    assert "e+" not in describe_case(result)
    if "Won after a time-out" in counts:
        assert str(result.move.increase) == "Won: 128 sent, 64 in the baseline, +100.0 %, mostly in response to Ask"


def test_a_renamed_type_is_not_worse_by_noise() -> None:
    before = CountSample(500, {"Won": Mean(10, 3)}, 1)
    assert select_decisive(compare_means(before, CountSample(20, {"Elected": Mean(11, 3)}, 2)), 8) == []


def test_parts_of_a_sample_make_the_whole() -> None:
    situation = SampledCase("raft", 5, "leader-crash")
    whole = simulate_trials((situation, range(MIN_TRIALS + 10)))
    first, rest = (
        simulate_trials((situation, range(MIN_TRIALS))),
        simulate_trials((situation, range(MIN_TRIALS, MIN_TRIALS + 10))),
    )
    assert first + rest == whole
    assert make_sample(first, rest) == make_sample(whole)


def test_declared_bounds_hold() -> None:
    for name, says in (
        ("Talkative", "132 messages, at most 3 are declared (≤ 3)"),
        ("Declines", "20 of 20 elections end without a leader, though nothing fails"),
    ):
        (wrong,) = {
            it
            for result in check_bounds(f"tests.faulty_algorithms.false_claims:{name}")
            for it in result.wrong
            if "12" in result.name
        }
        assert wrong == says
    assert not [it for result in check_bounds("hirschberg_sinclair") for it in result.wrong]


def test_a_wrong_mean_is_seen() -> None:
    (right,), (wrong,) = check_mean("chang_roberts"), check_mean("tests.helpers.nodes:Doubled")
    assert right.wrong == []
    assert wrong.wrong[0].endswith(" over 200 trials, 70.09 by the theorem")


def test_growth_is_that_of_the_closed_form() -> None:
    cases = [(name, it) for name, it in make_cases("ring") if it.n < 64]
    counts = [
        judge_count(name, check_trial(CheckedSimulator(), it).row.messages, algorithm="ring", when="x")
        for name, it in cases
    ]
    growths = {growth.series: growth for growth in fit_growth(counts)}
    assert growths[" one"].description == "found 2n"
    assert growths[" worst"].declared == "2n²"
    assert growths[" worst"].description == growths[" leader-crash"].description == "found 2n²"


@pytest.mark.parametrize("name", ["simulate", "processes"])
def test_a_flood_is_stopped_and_the_next_trial_goes_on(name: str, engine: LauncherClient) -> None:
    one: Runner = engine if name == "processes" else CheckedSimulator()
    flood = msgspec.structs.replace(make_case_scenario("tests.helpers.nodes:Multiplies", 16), delta=0.05)
    (wrong,) = check_trial(one, flood).wrong
    assert wrong.startswith("stopped after ")
    assert wrong.endswith(f" messages (mostly Leader), {max_messages(flood)} by the theorem")
    assert check_trial(one, msgspec.structs.replace(flood, algorithm="chang_roberts")).wrong == []


def test_what_an_algorithm_raises_is_reported() -> None:
    broken = msgspec.structs.replace(make_case_scenario("chang_roberts", 3), algorithm="tests.helpers.nodes:Raises")
    assert check_trial(CheckedSimulator(), broken).wrong == ["RuntimeError: planted"]
