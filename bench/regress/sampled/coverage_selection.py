"""Select the sampled cases of a baseline by branch coverage of the algorithm.

`choose_sampled_cases` keeps a cheap subset that covers all that any candidate covers.
"""

import inspect
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Sequence
from statistics import fmean, pstdev
from typing import NamedTuple

import msgspec

from algorithms import reelection
from algorithms.model import Node
from bench.regress.oracle.checked_simulation import CheckedSimulator
from bench.regress.sampled.cases import SampledCase, list_candidates, list_variations
from bench.regress.sampled.message_attribution import observe_trial, select_causes, trace_lines
from bench.regress.sampled.unreached_lines import list_users_files
from bench.trial.execution_record import COMPLETE
from bench.trial.scenario import find_algorithm, is_program

PILOT_TRIALS = 8  # per candidate, with executed lines traced
TRIAL_COST = 50  # the fixed cost of a trial, in messages

# One fault-free election is as large as the message budget allows. An external program takes ten
# times as long per message.
LARGEST_SIZES: tuple[int, ...] = (1023, 257, 65, 33, 17)
HYPERCUBE_SIZES = (256, 128, 64, 32)
MESSAGE_BUDGET = 6000
PROGRAM_MESSAGE_BUDGET = 200

# At least one fault of each family is kept, because some recovery paths run under only one of them.
# A family lists the prefixes of its faults.
FAULT_FAMILIES = (
    ("leader-crash", "cascade:", "crash:", "crash-at:"),
    ("crash-recover:", "rolling:", "churn:"),
    ("partition:halves", "partition:leader-alone", "partition:bridge"),
    ("partition:one-way",),
    ("loss:",),
    ("duplicate:", "reorder:"),
)


def choose_sampled_cases(algorithm: str) -> list[SampledCase]:
    """Choose few cheap candidates that together cover all that any candidate covers.

    For each line that sends, one of them detects cheaply if that line sends twice.
    """
    files = source_files(algorithm)
    outcomes = [evaluate_candidate(situation, files) for situation in list_candidates(algorithm)]
    tried = [one for one in outcomes if one is not None]
    chosen = choose_for_sends(tried)
    chosen += choose_for_coverage(tried, chosen)
    cases = [one.case for one in tried if one in chosen]
    # Today's branches cannot tell which option tomorrow's code depends on, so all of these stay
    cases += [case for case in list_variations(algorithm) if evaluate_candidate(case, set())]
    return cases + list_largest_cases(algorithm)


# -- evaluating candidates -----------------------------------------------------------------------


class Pilot(NamedTuple):
    """One trial of a candidate."""

    messages: int
    jumps: Iterable[Hashable]  # between lines
    sends: Counter[Hashable]  # messages by the line that sends them


class Candidate(msgspec.Struct):
    """What the pilot trials of a candidate showed."""

    case: SampledCase
    messages: float  # mean per trial, which is its cost
    coverage: set[Hashable]  # jumps between lines, fault families and parameters
    sends: dict[Hashable, float]  # by line: trials needed to detect that it sends twice


def source_files(algorithm: str) -> set[str]:
    """Return the source files of an algorithm and of its re-election wrapper.

    An external program has none that can be traced.
    """
    if is_program(algorithm):
        return set()
    files = {reelection.__file__, *list_users_files(algorithm)}
    for part in find_algorithm(algorithm).__mro__:
        if issubclass(part, Node) and part is not Node:
            files.add(inspect.getsourcefile(part) or "")
    return files - {""}


def evaluate_candidate(situation: SampledCase, files: set[str]) -> Candidate | None:
    """Run the pilot trials of a candidate; return None unless all elect a leader."""
    pilots = list[Pilot]()
    for rep in range(PILOT_TRIALS):
        pilot = run_pilot(situation, files, rep)
        if pilot is None:
            return None
        pilots.append(pilot)

    trials = Counter(jump for pilot in pilots for jump in pilot.jumps)
    does = {jump for jump, number in trials.items() if 2 * number > PILOT_TRIALS}
    does.update(family for family in FAULT_FAMILIES if situation.fault.startswith(family))
    does.update(situation.parameters)

    sends = dict[Hashable, float]()
    for place in {place for pilot in pilots for place in pilot.sends}:
        sends[place] = trials_to_detect_doubling([pilot.sends[place] for pilot in pilots])
    return Candidate(situation, fmean(pilot.messages for pilot in pilots), does, sends)


def run_pilot(situation: SampledCase, files: set[str], rep: int) -> Pilot | None:
    """Run one pilot trial; return None if it fails to elect a leader that it must elect."""
    scenario = situation.scenario(rep)
    jumps: Iterable[Hashable]
    if files:
        with trace_lines(files) as (jumps, sends):
            counts, has_ended = observe_trial(scenario)
    else:
        # A program's lines cannot be traced, so message types and their causes stand in
        counts, has_ended = observe_trial(scenario)
        jumps = sends = Counter(select_causes(counts))
    may_fail = scenario.node_class.model.election == "implicit"
    if not has_ended or (counts["failed"] and not may_fail):
        return None
    return Pilot(sum(select_causes(counts).values()), jumps, sends)


def trials_to_detect_doubling(numbers: Sequence[int]) -> float:
    """Return how many trials detect that a line sends twice, given its count in each pilot.

    If a mean m with standard deviation s doubles, it moves by 5 standard errors in 50 (s/m)²
    trials. A few pilots may agree by chance, and the gate runs at least 20 trials.
    """
    variation = pstdev(numbers) / fmean(numbers)
    return 20 + 50 * (1 / PILOT_TRIALS + variation**2)


# -- choosing among them -------------------------------------------------------------------------


def choose_for_sends(tried: Sequence[Candidate]) -> list[Candidate]:
    """Choose, for each line that sends, a candidate that cheaply detects a doubled send."""
    costs = defaultdict[Hashable, list[tuple[float, int]]](list)  # with the index of the candidate
    for number, one in enumerate(tried):
        for place, trials in one.sends.items():
            cost = trials * (TRIAL_COST + one.messages)
            costs[place].append((cost, number))

    chosen = list[Candidate]()
    for _, found in sorted(costs.items(), key=str):
        least, cheapest = min(found)
        good = [tried[number] for cost, number in found if cost < 2 * least]
        if not any(one in chosen for one in good):
            chosen.append(tried[cheapest])
    return chosen


def choose_for_coverage(tried: Sequence[Candidate], chosen: Iterable[Candidate]) -> list[Candidate]:
    """Cover what the chosen candidates do not, by greedy weighted set cover."""
    left = set[Hashable]().union(*(one.coverage for one in tried))
    left.difference_update(*(one.coverage for one in chosen))
    more = list[Candidate]()

    def rate(one: Candidate) -> float:
        """Return a candidate's new coverage per unit of cost."""
        return len(one.coverage & left) / (TRIAL_COST + one.messages)

    while left:
        best = max(tried, key=rate)
        more.append(best)
        left -= best.coverage
    return more


def list_largest_cases(algorithm: str) -> list[SampledCase]:
    """Return the fault-free cases with the most nodes, and with the most links at a node."""
    topology = find_algorithm(algorithm).model.topology
    # On a complete graph each node has n - 1 links, so larger ones are slow even to build
    sizes = LARGEST_SIZES[2:] if topology == "complete" else LARGEST_SIZES
    cases = [largest_case(algorithm, sizes)]
    if topology == "any":
        cases.append(largest_case(algorithm, HYPERCUBE_SIZES, "topology=hypercube"))
    return cases


def largest_case(algorithm: str, sizes: Sequence[int], variation: str | None = None) -> SampledCase:
    """Return the fault-free case of the first size that fits the message budget."""
    budget = PROGRAM_MESSAGE_BUDGET if is_program(algorithm) else MESSAGE_BUDGET
    for n in sizes:
        situation = SampledCase(algorithm, n, "none", variation=variation)
        scenario = msgspec.structs.replace(situation.scenario(0), limit=budget)
        if CheckedSimulator().run(scenario).stop in COMPLETE:
            break
    return situation
