"""Write small asyncio programs, and simulate them while they record what they see."""

import sys
from itertools import count
from textwrap import dedent, indent
from types import SimpleNamespace

from bench.engines.simulate.run_trial import Simulate
from bench.trial.faults.parser import parse_joined
from bench.trial.measure_row import make_row
from bench.trial.scenario import Scenario
from tests import ROOT

VOTE = f"{ROOT / 'tests' / 'user_algorithms' / 'asyncio_vote.py'}:Vote"
BALLOT = f"{ROOT / 'bench' / 'docs' / 'programs' / 'measure_ballot.py'}:Ballot"
HEAD = """\
import asyncio, os, random, socket, sys, time
from election_bench import *
from all_nodes import seen


class Base(AsyncioNode):
    heartbeat_s = 0.1
    timeout_s = 0.5

    def status(self):
        return None, 0

    def see(self, *what):
        seen.append((self.id, round(1000 * (time.monotonic() - BEGAN)), *what))


BEGAN = 100_000


class Probe(Base):
"""
seen = []
# All nodes of a simulation share a module that has no file
sys.modules["all_nodes"] = SimpleNamespace(seen=seen, __spec__=None)
numbers = count()


def write_program(folder, body, tail=""):
    """Write a class with this body, and return its name as an algorithm. Its line 1 is line 21 of the file."""
    path = folder / f"probe{next(numbers)}.py"
    path.write_text(HEAD + indent(dedent(body).lstrip("\n"), "    ") + dedent(tail))
    return f"{path}:Probe"


def make_scenario(algorithm, fault="none", n=2, seconds=2.0, **more):
    options = {"seed": 1, "delta": 0.05, "latency": "20ms"} | more
    return Scenario(
        algorithm=algorithm, ids=tuple(range(1, n + 1)), horizon=seconds, faults=parse_joined(fault), **options
    )


def simulate(algorithm, *given, **more):
    """Return the row of a simulated trial, and its messages by kind."""
    seen.clear()
    scenario = make_scenario(algorithm, *given, **more)
    row, kinds = make_row(Simulate().run(scenario), scenario, "", 0, 0, "simulate")
    return row, {it.kind: it.count for it in kinds if it.count}


def watch(folder, body, *given, **more):
    """Return what the nodes of a program see: each node's id, the time in ms, and the arguments of `see`."""
    row, _ = simulate(write_program(folder, body), *given, **more)
    assert (row.error, row.notes) == ("", "")
    return list(seen)
