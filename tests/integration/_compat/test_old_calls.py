"""Old functions take their old arguments, by position and by keyword, and today's code does not pay for it."""

import pickle
import subprocess
import sys
from functools import cache
from importlib import import_module
from inspect import signature
from pkgutil import resolve_name
from unittest import mock

import pytest

from bench._compat import old_calls
from bench._compat.finder import WRAPPED, accept_old_call
from bench._compat.old_calls import IMPOSSIBLE, RULES, OldFunction, accepts, adapt
from bench._compat.renames_lookup import lookup
from tests import ROOT

# One line for each function of imports.list: `module:name`, then its parameters in its last release.
# `name=` has a default; `/`, `*`, `*name` and `**name` are as in Python
LINES = (ROOT / "tests/_compat/parameters.list").read_text().splitlines()
OLD_PARAMETERS = {old: words for old, *words in map(str.split, LINES)}
cached_signature = cache(signature)


def list_calls(words):
    """Return the longest and the shortest old call, each by position and by keyword. A value is its old name."""
    calls = []
    for given in (words, [word for word in words if not word.endswith("=")]):
        names = [word.removesuffix("=") for word in given if not word.startswith("**")]
        star = next((at for at, name in enumerate(names) if name.startswith("*")), len(names))
        slash = names.index("/") if "/" in names else 0
        for split in (star, slash):
            positional = [name for name in names[:split] if name != "/"]
            calls.append((positional, {name: name for name in names[split:] if name.isidentifier()}))
    return calls


def bind(old, arguments, keywords):
    """Follow a call to the function that runs it, and return the parameter that gets each value."""
    function = resolve_name(old)
    module, _, name = old.partition(":")
    if name in WRAPPED.get(module, ()):
        function = function.current
        if not accepts(function, arguments, keywords):
            function = adapt(old, function)
    while isinstance(function, OldFunction):
        function, keywords = function.route(arguments, keywords)
    bound = cached_signature(function).bind(*arguments, **keywords)
    return {value: parameter for parameter, value in bound.arguments.items() if isinstance(value, str)}


def find_refusal(old, words):
    """Return why an old call fails or means something else, or None."""
    try:
        found = [bind(old, *call) for call in list_calls(words)]
    except TypeError as error:
        return str(error)
    by_position, by_keyword = found[:2]
    for value, parameter in by_position.items():
        if by_keyword.get(value, parameter) != parameter:
            return f"by position, {value} becomes {parameter}"
    return None


def suggest_row(old, words):
    """Say which row lets a function take its old arguments again."""
    module, _, name = old.partition(":")
    function = resolve_name(old)
    before = [word.removesuffix("=") for word in words if word[0] not in "*/"]
    now = list(signature(getattr(function, "current", function)).parameters)
    changed = {was: new for was, new in zip(before, now, strict=False) if was != new}
    rule = f"bench._compat.retired.MODULE:{name}"
    if changed and len(before) <= len(now) and set(changed).isdisjoint(now):
        results = [word for word in RULES.get(old, "").split() if word.startswith("return=")]
        rule = " ".join([*map("=".join, changed.items()), *results])
    advice = f"{'change its row in' if old in RULES else 'add to'} bench/_compat/calls.tsv:\n{old}\t{rule}"
    if "MODULE" in rule:
        advice += f"\nand write {name}({', '.join(words)}) there"
    if lookup(module) is None and name in vars(import_module(module)) and name not in WRAPPED.get(module, ()):
        advice += "\nand list it in WRAPPED of bench/_compat/finder.py; in a hot path, keep the old parameters instead"
    return advice


def list_failures(functions):
    failures = []
    for old in functions:
        words = OLD_PARAMETERS[old]
        if refusal := find_refusal(old, words):
            failures.append(f"{old}({', '.join(words)}): {refusal}; {suggest_row(old, words)}")
    return failures


def test_every_old_function_takes_its_old_arguments():
    possible = [old for old in OLD_PARAMETERS if not RULES.get(old, "").startswith(IMPOSSIBLE)]
    assert len(possible) > 1700
    if failures := list_failures(possible):
        pytest.fail("\n\n".join(failures), pytrace=False)


def test_every_row_is_of_an_old_function_and_its_parameters():
    assert RULES.keys() <= OLD_PARAMETERS.keys()
    for old, rule in RULES.items():
        if not rule.startswith((IMPOSSIBLE, "bench.")):
            pairs = dict(pair.split("=") for pair in rule.split())
            assert pairs.keys() - {"return"} <= {word.removesuffix("=") for word in OLD_PARAMETERS[old]}, old
            if "return" in pairs:
                assert resolve_name(f"bench._compat.retired.old_results:{pairs['return']}")


@pytest.mark.parametrize(
    ("planted", "refusal", "rule"),
    [
        (lambda process: None, "missing a required argument", "pid=process\n"),
        (lambda: None, "too many positional arguments", "bench._compat.retired.MODULE:end_child\n"),
        (lambda pid, how: None, "missing a required argument: 'how'", "bench._compat.retired.MODULE:end_child\n"),
    ],
)
def test_a_changed_parameter_fails_and_names_its_row(planted, refusal, rule, monkeypatch):
    old = "bench.children:end_child"
    assert list_failures([old]) == []
    monkeypatch.setattr("bench._support.host.children.kill_child", planted)
    (failure,) = list_failures([old])
    assert refusal in failure
    assert f"add to bench/_compat/calls.tsv:\n{old}\t{rule}" in f"{failure}\n"


def test_swapped_parameters_fail(monkeypatch):
    monkeypatch.setattr("bench._support.host.children.start_child", lambda environment, command: None)
    assert "by position, command becomes environment" in list_failures(["bench.children:start_child"])[0]


def test_an_old_path_takes_either_keyword_and_todays_path_has_no_adapter():
    old = import_module("bench.engines.explore.dice")
    today = import_module("bench.verify.explorer.model.random_choices").tried_values
    assert old.list_tried(100, most=5) == old.list_tried(100, limit=5) == today(100, 5)
    assert old.tried_values is today
    assert list(signature(old.list_tried).parameters) == ["size", "most"]
    assert pickle.loads(pickle.dumps(old.list_tried)) is old.list_tried
    with pytest.raises(TypeError, match="both its old and its new name"):
        old.list_tried(100, most=5, limit=6)


def test_a_patch_through_an_old_path_reaches_todays_code_and_is_undone(monkeypatch):
    old = import_module("bench.children")
    present = import_module("bench._support.host.children")
    today = present.await_child
    monkeypatch.setattr(old_calls, "adapters", {})
    with mock.patch.object(old, "await_child") as fake:
        assert old.await_child is present.await_child is fake
    with monkeypatch.context() as patches:
        patches.setattr(old, "await_child", fake)
    assert present.await_child is today
    assert old.await_child.current is today


def test_an_impossible_call_says_why():
    with pytest.raises(TypeError, match="probe cannot take its old arguments: it took a subclass of Probe"):
        import_module("bench.checks.watch").probe(None, kind=object)


def test_a_wrapped_function_warns_of_an_old_call_and_keeps_its_own_errors(monkeypatch):
    calls = []

    def halve(number):
        calls.append(number)
        return number / 2

    monkeypatch.setattr(old_calls, "adapters", {})
    monkeypatch.setitem(RULES, "bench.planted:halve", "value=number")
    wrapped = accept_old_call("bench.planted:halve", halve)
    with pytest.warns(DeprecationWarning, match=r"old arguments is deprecated; use bench.planted.halve\(number\)"):
        assert wrapped(value=4) == 2
    with pytest.raises(TypeError, match="unsupported operand"):
        wrapped("text")
    assert calls == [4, "text"]


def test_todays_code_loads_no_adapter_and_a_node_no_wrapper(tmp_path):
    code = """
import sys, bench.engines.processes.control.launcher
from bench._compat.finder import WRAPPED
assert not WRAPPED.keys() & sys.modules.keys()
import election_bench
election_bench.run(algorithms="bully", nodes=3, trials=1, engine="simulate", out=sys.argv[1])
assert "bench.runs.sweep" in sys.modules and "bench._compat.old_calls" not in sys.modules
"""
    subprocess.run([sys.executable, "-c", code, tmp_path / "run"], check=True)
