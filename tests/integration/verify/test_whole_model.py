"""`verify` searches all that a model allows, and nothing else."""

import pytest

from algorithms.model import Model
from bench.errors import BadInputError
from bench.oracle.checked_simulation import CheckedSimulator, NonconformingError
from bench.verify.conformance import fault_checks
from bench.verify.conformance.grade_submissions import HARNESS_FAILED
from bench.verify.conformance.main import report_failures
from bench.verify.conformance.schedule_checks import check_labels, check_order
from bench.verify.explorer.search import explore
from bench.verify.main import examine_size
from bench.verify.model_variations import list_variations
from bench.verify.options import VerifyOptions, make_system
from bench.verify.search_report import describe_truncation
from bench.verify.small_graphs import list_graphs
from tests.helpers.commands import bench
from tests.helpers.literature import write_edited

UNDECLARED = (', max_id="n"', "")

EXPONENTIAL = ("(self.id - 1) * self.n", "2**self.id * self.n - 2 * self.n")


def examine(name, folder, n=3, **options):
    return examine_size(VerifyOptions(algorithms=(name,), nodes=(n,), out=folder, **options), name, n, print)


# OEIS A001349 and A000055
@pytest.mark.parametrize(("topology", "counts"), [("any", [1, 1, 2, 6, 21]), ("tree", [1, 1, 1, 2, 3])])
def test_every_graph_is_listed_once(topology, counts):
    model = Model(topology, "asynchronous", "reliable", "none")
    assert [len(list_graphs(model, n, "all")) for n in range(1, 6)] == counts


def test_a_tree_has_no_cycle(tmp_path):
    with pytest.raises(BadInputError, match=r"--topology: .* have a cycle"):
        examine(write_edited(tmp_path, "saturation"), tmp_path, topology="0-1/1-2/0-2")


@pytest.mark.parametrize(("edit", "is_searched"), [((), True), (("on_recover", "restart"), False)])
def test_a_recovery_is_searched_if_it_is_handled(tmp_path, edit, is_searched):
    name = write_edited(tmp_path, "vrrp", *edit)
    options = VerifyOptions(algorithms=(name,), nodes=(3,))
    variations = list_variations(options, make_system(options, name, (1, 2, 3)))
    assert any(variation.options.recoveries for variation in variations) == is_searched


def test_conformance_names_the_declaration_and_keeps_to_it(tmp_path):
    with pytest.raises(NonconformingError, match=r"with other ids, .*declare max_id"):
        check_order(write_edited(tmp_path, "time_slice", *UNDECLARED), CheckedSimulator())
    check_order(write_edited(tmp_path / "declared", "time_slice", 'max_id="n"', "max_id=20"), CheckedSimulator())


def test_a_counter_that_keeps_growing_is_named(tmp_path):
    counts = ("self.broadcast(Advert(self.id))", "self.broadcast(Advert(self.id)); self.sent += 1")
    name = write_edited(tmp_path, "vrrp", *counts, "    messages = ", "    sent = 0\n    messages = ")
    options = VerifyOptions(algorithms=(name,), nodes=(2,), crashes=0, limit=300)
    found = explore(make_system(options, name, (1, 2)), options.limit)
    assert describe_truncation(options, found).startswith("self.sent keeps growing")


def test_other_labels_work_beside_a_node_that_is_down(tmp_path):
    check_labels(write_edited(tmp_path, "vrrp"), CheckedSimulator())


def test_an_exception_of_the_suite_is_not_the_algorithms(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr("bench.verify.conformance.schedule_checks.relabel_ports", int)
    with pytest.raises(TypeError):
        check_labels(write_edited(tmp_path, "vrrp"), CheckedSimulator())
    assert report_failures({"a.py": None, "b.py": f"{HARNESS_FAILED}: KeyError"}, "file", None) == 3
    assert capsys.readouterr().out == "ERROR: the harness failed in b.py\n"


def is_lasting_crash(fault):
    return fault.name == "crash" and "for=" not in str(fault)


def test_no_lasting_crash_of_conformance_disconnects_the_graph(tmp_path, monkeypatch):
    scenarios = []
    monkeypatch.setattr(fault_checks, "run_and_check", lambda _, scenario: scenarios.append(scenario))
    fault_checks.check_adversity(write_edited(tmp_path, "stp"), CheckedSimulator())
    crashes = [scenario for scenario in scenarios if any(map(is_lasting_crash, scenario.faults))]
    assert crashes
    assert not any(scenario.is_disconnected([victim]) for scenario in crashes for victim in scenario.live)


@pytest.mark.nightly
def test_an_algorithm_for_trees_fails_on_the_triangle_unless_it_declares_them(tmp_path, capsys):
    declared = examine(write_edited(tmp_path, "saturation"), tmp_path, crashes=0)
    assert (declared.outcome, declared.limits) == ("PASS", ())
    assert "covered: every tree\n" in capsys.readouterr().out
    fixed = examine(write_edited(tmp_path, "saturation"), tmp_path, crashes=0, ids="ascending")
    assert fixed.limits == ("the model checker had only the ids 1,2,3",)
    name = write_edited(tmp_path / "any", "saturation", 'Model("tree"', 'Model("any"')
    assert examine(name, tmp_path, crashes=0, topology="grid").limits == ("only one graph",)
    assert examine(name, tmp_path, crashes=0, walks=3).outcome == "FAIL"
    failed = examine(name, tmp_path, crashes=0)
    assert failed.outcome == "FAIL"
    options, _, schedule = failed.replay.partition(" verify ")[2].partition(" --replay ")
    assert "--topology 0-1/0-2/1-2" in options
    bench("verify", *options.split(), "--replay", schedule.strip("'"), cwd=tmp_path, code=1)


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("declaration", "outcome", "says"),
    [("", "INCONCLUSIVE", "declare max_id"), (", max_id=8", "PASS", "only sampled: other ids")],
)
def test_ids_keep_to_the_declared_range(tmp_path, declaration, outcome, says):
    name = write_edited(tmp_path, "time_slice", ', max_id="n"', declaration, *EXPONENTIAL)
    found = examine(name, tmp_path, crashes=0)
    assert found.outcome == outcome
    assert says in (found.limits if outcome == "PASS" else found.reason)
