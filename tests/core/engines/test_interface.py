"""Engines say what they are, and refuse what they cannot run."""

import pytest

from bench import BadInputError
from bench.runs.engine_registry import ENGINES, get_engine
from bench.runs.settings import make_settings


def test_an_unknown_engine_and_one_that_cannot_run_an_algorithm_are_refused():
    for options, says in (
        ({"algorithms": "ring", "engine": "steam"}, "--engine: unknown engine 'steam'"),
        ({"algorithms": "raft", "engine": "systems"}, "--engine: systems does not run raft; choose processes or sim"),
        ({"algorithms": "redis-lock", "delta": "5ms"}, "--delta: redis-lock has no such option; leave it out"),
    ):
        with pytest.raises(BadInputError) as refused:
            make_settings({"nodes": "3", "faults": "none"} | options, "")
        assert str(refused.value).startswith(says)


def test_engines_say_what_they_are():
    for name in ENGINES:
        engine = get_engine(name)
        assert engine.name == name
        assert engine.about
