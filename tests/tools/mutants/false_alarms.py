"""Measure how often the gate fails an edit that only shifts the random numbers.

Each edit is gated against the baseline of the unedited algorithm. The trials of each two edits are also compared with
each other, which gives many more gates without more trials. Names on the command line choose among the algorithms.
"""

import sys
from importlib import import_module
from itertools import permutations

from msgspec.structs import replace

from bench._support.host.worker_pool import map_in_order
from bench.regress.case_lines import describe_case
from bench.regress.sampled_gate import SampledGate
from bench.regress.stored_cases import read_cases
from tests.tools.mutants.edits import LABEL, Edit, record, run_edit

ALGORITHMS = ("elector", "raft", "paxos", "itai_rodeh", "randomized", "sublinear", "afek_gafni")
EDITS = 15  # of each
MAX_ALARM_RATE = 0.01


def gate_edit(job):
    """Return the failures of an edit, and its samples by the name of their case."""
    results = run_edit(*job)
    samples = {it.name: it.count.sample for it in results if it.sample_before}
    return [describe_case(it) for it in results if it.fails], samples


def compare_edits(job):
    """Return the failures if one edit is the baseline of another."""
    algorithm, known, before, now = job
    entries = known | {name: replace(it, storm=0) for name, it in before.items()}
    sampled = SampledGate(read_cases(Edit(algorithm).name, LABEL, entries))
    stored = [it for it in sampled.jobs if it.before]
    results = [result for it in stored for result in sampled.judge(it, now[LABEL + it.case.name])]
    return [describe_case(it) for it in (*results, *sampled.judge_rest()) if it.fails]


def count_alarms(gates):
    for failures in filter(None, gates):
        print(f"  {failures[0]}")
    return sum(map(bool, gates))


def main():
    """Print the false alarms, and exit with 1 if there are too many."""
    names = sys.argv[1:] or ALGORITHMS
    alarms = 0
    for algorithm, known in zip(names, list(map_in_order(record, names)), strict=True):
        edits = [(Edit(algorithm, draws), known) for draws in range(1, EDITS + 1)]
        failures, samples = zip(*map_in_order(gate_edit, edits), strict=True)
        pairs = [(algorithm, known, *pair) for pair in permutations(samples, 2)]
        direct, paired = count_alarms(failures), count_alarms(list(map_in_order(compare_edits, pairs)))
        print(f"{algorithm}: {direct} of {EDITS} edits fail, and {paired} of {len(pairs)} pairs of edits", flush=True)
        alarms += direct + paired
    sys.exit(alarms > MAX_ALARM_RATE * len(names) * EDITS**2)


if __name__ == "__main__":
    import_module("tests.tools.mutants.false_alarms").main()  # workers know its functions by this name alone
