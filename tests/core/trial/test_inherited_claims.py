"""A default that a subclass changes has the model and the claims of the same `--param`."""

import pytest

from algorithms import ALGORITHMS
from bench.oracle.theorem_check import max_messages
from bench.regress.exact_cases import make_case_scenario, make_cases
from bench.regress.exact_checks import check_cases
from bench.trial.resolve import find_algorithm, find_variant
from tests.helpers.nightly import parametrize

NAMED = [(name, variant) for name, it in ALGORITHMS.items() for variant in it.named_variants]
DECLARED = [
    f"{name} {key}={text}"
    for name, node_class in ALGORITHMS.items()
    for key, parameter in node_class.parameters.items()
    for text in parameter.variants
]


@pytest.fixture
def subclass(tmp_path):
    def subclass(algorithm, body, below=""):
        parent = ALGORITHMS[algorithm]
        head = f"from {parent.__module__} import {parent.__name__}\n\nclass Mine({parent.__name__}):"
        (tmp_path / "mine.py").write_text(f"{head}\n    {body}\n\n{below}\n")
        return f"{tmp_path}/mine.py:Mine"

    return subclass


@pytest.mark.parametrize(
    ("body", "below", "bound"),
    [
        ("pre_vote = True", "", "5(n−1)"),
        ("pass", "Mine.pre_vote = True", "5(n−1)"),
        ("pre_vote = True; claims = Raft.claims", "", "5(n−1)"),
        ("pre_vote = True", "class Mine(Mine): pre_vote = False", "3(n−1)"),
        ("check_quorum = True", "", "3(n−1)"),
        ("timeout = 1", "", "not declared"),
    ],
)
def test_the_bounds_are_those_of_the_corollary(subclass, body, below, bound):
    assert find_algorithm(subclass("raft", body, below)).claims.one.worst.text == bound


@pytest.mark.parametrize(("body", "has_counts"), [("pre_vote = True", True), ("timeout = 1", False)])
def test_exact_counts_hold_for_the_declared_variants(subclass, body, has_counts):
    assert any(make_cases(subclass("raft", body))) == has_counts


@pytest.mark.parametrize(("algorithm", "variant"), NAMED)
def test_a_default_selects_a_named_variant_until_a_parameter_overrules_it(subclass, algorithm, variant):
    name = subclass(algorithm, f"label = 'Mine'; {variant.parameter} = {variant.value!r}")
    mine = find_algorithm(name)
    assert (mine.label, mine.model, mine.claims) == ("Mine", variant.model, variant.claims)
    parent = ALGORITHMS[algorithm]
    overruled = find_variant(name, {variant.parameter: parent.parameters[variant.parameter].default})
    assert (overruled.model, overruled.claims.messages) == (parent.model, parent.claims.messages)


def test_a_random_count_without_a_bound_has_room(subclass):
    assert max_messages(make_case_scenario(subclass("itai_rodeh", "range = 2"), 32)) == 32**2


@parametrize("default", ["lamport clock=random:3", "randomized range=2"], nightly=DECLARED)
def test_a_changed_default_breaks_no_claim(subclass, default, monkeypatch, request):
    if not request.node.get_closest_marker("nightly"):
        monkeypatch.setattr("bench.regress.exact_cases.LARGE_SIZES", (64,))
    algorithm, _, setting = default.partition(" ")
    key, _, text = setting.partition("=")
    checked = check_cases(subclass(algorithm, f"{key} = {text!r}"))
    assert [(it.name, it.wrong) for it, _ in checked if it.wrong] == []
