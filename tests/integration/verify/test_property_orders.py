"""`verify` and the gate vary a declared property, with ties and without."""

import shlex

import pytest
from msgspec.structs import replace

from bench.oracle.checked_simulation import CheckedSimulator, relabel_ports, replay_command
from bench.oracle.random_scenarios import draw_scenarios
from bench.oracle.theorem_check import arrangement_of
from bench.regress.exact_cases import make_cases
from bench.regress.exact_checks import check_bounds, check_case
from bench.regress.sampled.cases import parse_case_name
from bench.regress.sampled.grid import list_cases
from bench.trial.judge_election import compute_outcome
from bench.verify.main import examine_size
from bench.verify.options import VerifyOptions, make_system
from bench.verify.property_orders import list_value_choices
from bench.verify.rerun import list_crash_free
from tests.helpers.commands import bench

HOME = "tests.helpers.fittest"
OPTIONS = VerifyOptions(algorithms=(), nodes=(3,), crashes=0)


def verify(name, folder, **changes):
    options = replace(OPTIONS, out=folder, written=set(), covered=set(), **changes)
    return examine_size(options, f"{HOME}:{name}", 3, print)


def test_three_nodes_get_each_of_their_13_orders():
    values = [it.values_by_rank["battery"] for it in list_value_choices(OPTIONS, f"{HOME}:Fittest", 3)]
    orders = {tuple(sorted({*own}).index(value) for value in own) for own in values}
    assert (len(values), len(orders)) == (13, 13)
    assert (values[0], values[-1]) == ((100, 67, 34), (100, 100, 100))


def test_each_of_two_properties_varies_while_the_other_ties():
    choices = [it.values_by_rank for it in list_value_choices(OPTIONS, f"{HOME}:Weighted", 2)]
    assert {"battery": (100, 100), "weight": (0.25, 0.5)} in choices
    assert {"battery": (50, 100), "weight": (0.5, 0.5)} in choices
    assert {"battery": (50, 100), "weight": (0.5, 0.25)} in choices


def test_a_value_moves_with_its_id():
    options = replace(OPTIONS, values_by_rank={"battery": (1, 2, 3)})
    assert make_system(options, f"{HOME}:Fittest", (20, 9, 12)).scenario.properties == {"battery": (3, 1, 2)}


def test_survivors_keep_the_given_values():
    options = replace(OPTIONS, crashes=1, properties="battery=20/90/50")
    smaller = list(list_crash_free(options, make_system(options, f"{HOME}:Fittest", (3, 1, 2))))[1:]
    assert [(it.ids, it.properties) for it, _ in smaller] == [
        ("3,1", "battery=20/90"),
        ("3,2", "battery=20/50"),
        ("1,2", "battery=90/50"),
    ]


@pytest.mark.parametrize(("name", "distinct"), [("WrongOnTies", {1, 2}), ("WrongWithoutTies", {3})])
def test_a_counterexample_names_its_values_and_replays(tmp_path, name, distinct):
    found = verify(name, tmp_path)
    words = shlex.split(found.replay)
    assert len({*words[words.index("--property") + 1].removeprefix("battery=").split("/")}) in distinct
    again = bench(*words[words.index("verify") :], "-o", str(tmp_path), code=1)
    assert again.stdout.endswith(f"FAIL: {found.reason}\n")


def list_failing_cases(name):
    failing = set()
    for case in list_cases(f"{HOME}:{name}"):
        if case.fault == "none" and case.n == 6:
            scenario = parse_case_name(case.algorithm, case.name).scenario(0)
            if compute_outcome(CheckedSimulator().run(scenario), scenario.ids).leader is None:
                failing.add(case.variation)
    return failing


def test_the_gate_has_cases_with_ties_and_without():
    assert list_failing_cases("Fittest") == set()
    assert list_failing_cases("WrongOnTies") == {"properties=tied", "properties=equal"}
    assert list_failing_cases("WrongWithoutTies") == {None, "properties=ascending", "properties=descending"}
    assert not [case for case in list_cases("bully") if "properties" in case.name]


@pytest.mark.parametrize(
    ("name", "failing"),
    [
        ("Fittest", []),
        ("WrongOnTies", [" with properties=tied", " with properties=equal"]),
        ("WrongWithoutTies", ["", " with properties=ascending", " with properties=descending"]),
    ],
)
def test_the_gate_needs_no_baseline_to_find_them(name, failing):
    found = [it.name for it in check_bounds(f"{HOME}:{name}") if it.wrong and it.n == 5]
    assert found == [f" within bounds all{words} n=5" for words in failing]


def test_exact_claims_are_checked_with_ties():
    cases = [(name, it) for name, it in make_cases(f"{HOME}:ClaimsNoTies") if it.n == 4]
    assert [name for name, it in cases if check_case(name, it).wrong] == [" tied n=4"]


def test_the_gate_puts_the_likely_leaders_where_their_crash_leaves_a_graph_connected():
    case = parse_case_name(f"{HOME}:OnGraph", " under leader-crash n=5")
    assert {tuple(sorted(case.scenario(rep).values_of("battery")[-2:])) for rep in range(9)} == {(20, 100)}


def test_checks_pass_the_values_to_nodes_claims_and_commands():
    for scenario in draw_scenarios(f"{HOME}:Fittest", 10, 1, "simulate", faults=("none",), alive=2):
        values = arrangement_of(scenario).properties["battery"]
        _, fittest = max((values[it], scenario.ids[it]) for it in scenario.live)
        assert compute_outcome(CheckedSimulator().run(scenario), scenario.ids).leader == fittest
        assert f"--property battery={'/'.join(map(str, values))}" in replay_command(scenario, "simulate")


def test_other_labels_of_the_ports_keep_values_and_delays():
    for scenario in draw_scenarios(f"{HOME}:Unnamed", 10, 1, "simulate", faults=("none",), alive=2):
        relabelled = compute_outcome(relabel_ports(scenario).run(), scenario.ids)
        assert relabelled.leader == compute_outcome(CheckedSimulator().run(scenario), scenario.ids).leader


@pytest.mark.nightly
def test_a_bug_in_one_order_is_found_also_if_the_user_gives_the_values(tmp_path):
    assert "--ids 1,2,3 --crashes 0 --property battery=100/67/100" in verify("WrongInOneOrder", tmp_path).replay
    # Only with the middle id at the last position, which no symmetry may leave out
    assert ",2 --crashes" in verify("WrongInOneOrder", tmp_path, properties="battery=9/9/1").replay


@pytest.mark.nightly
def test_a_pass_says_which_values_it_covers(tmp_path, capsys):
    assert verify("Fittest", tmp_path).outcome == "PASS"
    assert "covered: every order of battery, with ties and without\n" in capsys.readouterr().out
    fixed = verify("WrongOnTies", tmp_path, properties="battery=1/2/3")
    assert (fixed.replay, fixed.limits) == (None, ("only the given values of battery",))
