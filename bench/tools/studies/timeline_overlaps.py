"""Count the timelines of `verify` in which one kind of fault begins while another is in force.

    python -m bench.tools.studies.timeline_overlaps [ALGORITHM ...]

Each timeline is simulated, so that a fault is on the leader only if one of its nodes led when it began.
"""

import sys
from collections import Counter
from itertools import permutations, product

from bench.engines.simulate.run_trial import Simulate
from bench.trial.faults.whom import LEADER, parse_whom
from bench.trial.loader.infer_class_name import add_class_name
from bench.verify.options import VerifyOptions
from bench.verify.timeline_options import DEFAULT_TIMELINES, make_search
from bench.verify.timelines.timeline import RATES, TICKS_PER_DELTA, Kind, to_fault

ALGORITHMS = ("raft", "bench/docs/programs/majority_lease.py")
QUICK_RESTARTS = "quick restarts"  # within one delta
ROLES = ("leader", "follower")


def list_classes(kinds):
    """List the kinds of fault that begin and end, each with the roles that it can hit."""
    names = [kind for kind in kinds if kind != Kind.SLOW]
    if Kind.RESTART in kinds:
        names.append(QUICK_RESTARTS)
    return [(name, role) for name in names for role in (["all"] if name in RATES else ROLES)]


def classify(fault, trial, execution):
    """Return the kind of a fault and the role that it hit, or None if it hit nothing."""
    if fault.kind in RATES:
        return fault.kind, "all"
    text = str(to_fault(fault, trial.cluster.delta))
    fired = next((it for it in execution.fired if it.name == text), None)
    if fired is None:
        return None
    leaders = {str(it.position) for it in execution.monitor.intervals if it.begin <= fired.time <= it.end}
    if leaders:
        leaders.add(LEADER)
    hits_leader = leaders.intersection(parse_whom("/".join(fault.targets)).words)
    is_quick = fault.kind == Kind.RESTART and fault.length <= TICKS_PER_DELTA
    return QUICK_RESTARTS if is_quick else fault.kind, "leader" if hits_leader else "follower"


def find_overlaps(trial):
    """Return the pairs of classes whose second began during the first, after the nodes could notice the first."""
    execution = Simulate().run(trial.make_scenario())
    classes = {fault: classify(fault, trial, execution) for fault in trial.timeline if fault.at is not None}
    noticed = trial.timeout * TICKS_PER_DELTA / 2
    pairs = set()
    for first, second in permutations(classes, 2):
        if first.is_active(second.at) and second.at >= first.at + noticed:
            pairs.add((classes[first], classes[second]))
    return pairs


def count_overlaps(algorithm, count=DEFAULT_TIMELINES):
    """Return in how many timelines each pair of classes overlaps."""
    search = make_search(VerifyOptions(algorithms=(algorithm,), nodes=(3,)), algorithm, (1, 2, 3))
    seen = Counter()
    for number in range(count):
        seen.update(find_overlaps(search.draw(number)))
    classes = list_classes(search.kinds)
    lasting = [it for it in classes if it[0] != QUICK_RESTARTS]
    return {pair: seen[pair] for pair in product(lasting, classes)}


def main():
    for algorithm in sys.argv[1:] or ALGORITHMS:
        counts = count_overlaps(add_class_name(algorithm))
        ordered = sorted(counts.values())
        print(f"{algorithm}: {len(counts)} pairs in {DEFAULT_TIMELINES:,} timelines")
        print(f"fewest {ordered[0]}, median {ordered[len(ordered) // 2]}, below five: {sum(it < 5 for it in ordered)}")
        seconds = list(dict.fromkeys(second for _, second in counts))
        firsts = list(dict.fromkeys(first for first, _ in counts))
        print(f"{'in force, and then begins:':32}" + "".join(f"{number:5}" for number in range(len(seconds))))
        for number, first in enumerate(seconds):
            cells = "".join(f"{counts[first, second]:5}" for second in seconds) if first in firsts else ""
            print(f"{number:2} {', '.join(first):29}{cells}")


if __name__ == "__main__":
    main()
