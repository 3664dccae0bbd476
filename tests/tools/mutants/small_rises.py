"""Plant small rises in two elections with random timers, and print as Markdown which of them the gate catches."""

import sys
from importlib import import_module
from itertools import product
from statistics import fmean

from bench._support.host.worker_pool import map_in_order
from tests.tools.mutants.edits import PATHS, Edit, record, run_edit

ALGORITHMS = ("elector", "raft")
PERCENTS = (3, 10, 30)


def gate_edit(job):
    """Return whether an edit fails the gate, and by which fraction its cases send more on average."""
    results = run_edit(*job)
    counts = [it.count for it in results if it.comparison]
    means = [(it.before, it.now) for it in counts if it.before and not it.is_stopped]
    return any(it.fails for it in results), fmean(now / before for before, now in means) - 1


def main():
    """Print the table, of the algorithms on the command line or of both."""
    names = sys.argv[1:] or ALGORITHMS
    baselines = dict(zip(names, map_in_order(record, names), strict=True))
    edits = [Edit(*fields) for fields in product(names, (0, 1), PATHS, PERCENTS)]
    jobs = [(edit, baselines[edit.algorithm]) for edit in edits]
    found = dict(zip(edits, map_in_order(gate_edit, jobs, max_batch_size=1), strict=True))
    print("| algorithm | path | sent twice | all messages | caught | with other random numbers |")
    print("| --- | --- | ---: | ---: | --- | --- |")
    for algorithm, path, percent in product(names, PATHS, PERCENTS):
        (is_caught, rise), (still_caught, _) = (found[Edit(algorithm, it, path, percent)] for it in (0, 1))
        verdicts = " | ".join("yes" if it else "no" for it in (is_caught, still_caught))
        print(f"| {algorithm} | {path} | {percent}% | {rise:+.1%} | {verdicts} |")


if __name__ == "__main__":
    import_module("tests.tools.mutants.small_rises").main()  # workers know its functions by this name alone
