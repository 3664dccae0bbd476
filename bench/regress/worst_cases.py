"""Hold an algorithm's worst fault-free elections against the baseline, its claims and the budget.

`--update` searches for them, and stores them. The gate then only repeats them, and tries the
patterns of ids, since a change may have moved the worst case. It searches again before it calls
a case better.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import product
from typing import NamedTuple, Self

from msgspec.structs import replace

from algorithms.model import Bounds
from bench.engines.extremes.search import (
    OTHER_SEEDS,
    Election,
    ExtremeSearch,
    count_messages,
    max_useful_messages,
)
from bench.oracle.checked_simulation import replay_command
from bench.oracle.theorem_check import claims_of, measure_graph, sends_only_heartbeats
from bench.regress.complexity_limits import (
    SCALING_SIZES,
    Budget,
    Series,
    as_stopped,
    check_budget,
    check_class,
    declared_class,
    max_series_messages,
)
from bench.regress.exact_cases import WorstFound, make_case_scenario
from bench.regress.exact_checks import compare_with_bounds
from bench.regress.measurements import ExactMeasurement, WorstMeasurement
from bench.regress.sampled.stored_samples import choose_message_limit
from bench.trial.resolve import runs_asyncio
from bench.trial.scenario import Scenario, find_algorithm, is_program

WORST_FOUND = " worst found"  # begins the name of each case
WORST_SIZES = (3, 4, 5, 6, 8, 11, 16, 32)  # not only powers of two, so that a formula can be told
PROGRAM_WORST_SIZES = WORST_SIZES[:5]
# Every draw is rounded down to 1 ms. As with any random delay, simultaneous messages then arrive in
# the order in which they were sent. With sorted ids, that makes ZooKeeper send 16,430 messages
# among 32 nodes. Among the orders that the seed draws for `1ms`, the search found only 4,650
LOCKSTEP = "uniform:1ms:1.0000005ms"
# Besides uniform delays up to δ: equal ones, and some that differ by orders of magnitude
LATENCIES = (LOCKSTEP, "lognormal:0.1us:1.5")

WorstBySize = dict[int, WorstFound]


class WorstCaseJob(NamedTuple):
    """The worst cases of one algorithm, to be checked."""

    algorithm: str
    stored: Mapping[str, WorstFound]  # in the baseline, by the name of the case
    # Whether to search even where the baseline has a case, however many more messages it sends
    search: bool
    found: Mapping[str, WorstMeasurement] = {}  # by `SearchJob`s, with the same keys

    def with_found(self, found: Iterable[WorstMeasurement]) -> Self:
        return self._replace(found={it.name: it for it in found if it.algorithm == self.algorithm})


class SearchJob(NamedTuple):
    """One worst case, to be searched."""

    job: WorstCaseJob
    initiators: str
    n: int


def list_searches(job: WorstCaseJob) -> list[SearchJob]:
    """List the cases that a job is sure to search."""
    if not (job.search and has_worst_cases(job.algorithm)):
        return []
    cases = product(list_initiators(job.algorithm), list_sizes(job.algorithm))
    return [SearchJob(job, initiators, n) for initiators, n in cases]


def check_worst_cases(
    job: WorstCaseJob, budget: Budget | None = None
) -> Iterator[WorstMeasurement | ExactMeasurement]:
    """Yield the worst case of each size, and then what the class and the budget say of them."""
    if not has_worst_cases(job.algorithm):
        return
    for initiators in list_initiators(job.algorithm):
        worst = WorstBySize()
        is_complete = True
        for n in list_sizes(job.algorithm):
            found = job.found.get(name_case(initiators, n))
            measured = found or check_worst_case(job, initiators, n)
            yield measured
            if measured.wrong:  # larger elections would only take longer to fail
                return
            worst[n] = measured.worst
            is_complete = is_complete and not measured.is_stopped
        if is_complete:
            yield from check_limits(job.algorithm, initiators, worst, budget)


def has_worst_cases(algorithm: str) -> bool:
    node_class = find_algorithm(algorithm)
    return not (sends_only_heartbeats(node_class) or runs_asyncio(node_class))


def list_sizes(algorithm: str) -> Sequence[int]:
    sizes = PROGRAM_WORST_SIZES if is_program(algorithm) else WORST_SIZES
    return find_algorithm(algorithm).model.possible_sizes(sizes)


def list_initiators(algorithm: str) -> tuple[str, ...]:
    """List the series of worst cases. That of `all` also tries fewer initiators."""
    return ("all", "one") if find_algorithm(algorithm).model.start == "any" else ("all",)


def name_case(initiators: str, n: int) -> str:
    """Return the name of a case, such as ` worst found n=8` or ` worst found one n=8`."""
    return f"{WORST_FOUND} one n={n}" if initiators == "one" else f"{WORST_FOUND} n={n}"


def make_search(algorithm: str, initiators: str, n: int) -> ExtremeSearch:
    """Prepare the search for one case."""
    scenario = make_case_scenario(algorithm, n, initiators=initiators)
    scenario = replace(scenario, limit=0)  # the search has a limit of its own
    return ExtremeSearch(scenario, any_initiators=initiators == "all", latencies=LATENCIES)


def worst_scenario(job: WorstCaseJob, case: str) -> Scenario:
    """Return the election of the case with this name, or raise ValueError."""
    for initiators, n in product(list_initiators(job.algorithm), WORST_SIZES):
        if name_case(initiators, n) == case:
            worst = check_worst_case(job, initiators, n).worst
            return worst.election.apply_to(make_case_scenario(job.algorithm, n))
    raise ValueError(case)


# -- one size ------------------------------------------------------------------------------------


def check_worst_case(job: WorstCaseJob, initiators: str, n: int) -> WorstMeasurement:
    """Find the worst case of one size, and compare it with the claimed bound."""
    name = name_case(initiators, n)
    stored = job.stored.get(name)
    search = make_search(job.algorithm, initiators, n)
    before = None
    repeated = None
    is_chance = False
    if stored is not None and search.permits(stored.election):
        if not job.search:
            search.limit = min(search.limit, choose_message_limit(stored.messages, n))
        search.score(stored.election)
        search.try_patterns()
        before = stored.messages
        repeated = search.messages
        is_chance = differs_by_chance(search, before)
    # The worst case may only have moved to other ids, or have needed a rare draw
    seems_better = before is not None and search.messages < before and not is_chance
    is_searched = (before is None or job.search or seems_better) and not search.is_stopped
    if is_searched:
        # A new search, as one that went on from the baseline would find more in unchanged code
        again = make_search(job.algorithm, initiators, n)
        again.run()
        search.score(again.found)

    scenario = search.found.apply_to(search.scenario)
    # Below the limit that ends every search, nobody knows if the election would have ended
    is_decided = not search.is_stopped or search.limit >= max_useful_messages(n)
    wrong = list(find_violations(scenario)) if is_decided else []
    has_raised = bool(wrong and count_messages(scenario).error)
    return WorstMeasurement(
        name=name,
        algorithm=job.algorithm,
        when=f"an election of {n} nodes with {describe_election(search.found)}",
        worst=WorstFound(search.messages, search.found),
        before=before,
        repeated=repeated,
        differs_by_chance=is_chance,
        is_searched=is_searched,
        wrong=wrong,
        rerun=replay_command(scenario, "simulate") if wrong else None,
        is_stopped=search.is_stopped or has_raised,
        mostly=search.mostly,
    )


def differs_by_chance(search: ExtremeSearch, before: int) -> bool:
    """Return whether the worst count differs from `before`, and the schedule may explain that.

    A harmless change, such as sending in another order, draws other link delays.
    """
    if search.messages == before or search.is_stopped:
        return False
    # A rise may need the link delays with which it was found. A fall must hold with others, too
    latencies = {search.found.latency} if search.messages > before else {search.found.latency, ""}
    others = [
        replace(search.found, seed=seed, latency=latency)
        for seed, latency in product(OTHER_SEEDS, latencies)
    ]
    counts = {count_messages(other.apply_to(search.scenario)).messages for other in others}
    is_certain = counts == {search.messages} or min(search.messages, *counts) > before
    return not is_certain


def find_violations(scenario: Scenario) -> Iterator[str]:
    """Describe how a worst case fails to elect a leader, or exceeds the declared bound."""
    count = count_messages(scenario)
    if count.error:
        yield count.error
        return
    if not count.is_elected and scenario.node_class.model.election == "explicit":
        sent = f"{count.messages:,} messages{count.mostly}"
        yield f"no single leader after {sent}, though nothing fails"
        return
    # Bounds are declared only for one initiator and for all
    if scenario.initiators not in ("one", "all"):
        scenario = replace(scenario, initiators="all")
        count = count_messages(scenario)
    declared = declared_bounds(scenario.algorithm, scenario.initiators).worst
    bounds = Bounds(declared.on_graph(*measure_graph(scenario)))
    yield from compare_with_bounds(bounds, scenario.n, [count.messages], check_least=False)


def declared_bounds(algorithm: str, initiators: str) -> Bounds:
    claims = claims_of(find_algorithm(algorithm))
    return claims.one if initiators == "one" else claims.all


def describe_election(election: Election) -> str:
    """Describe the ids and the initiators, as a phrase that follows "with"."""
    ids = f"ids {','.join(map(str, election.ids))}"
    if election.initiators == "all":
        return ids
    if election.initiators == "one":
        return f"{ids}, of which the first starts"
    return f"{ids}, of which positions {election.initiators} start"


# -- all sizes -----------------------------------------------------------------------------------


def check_limits(
    algorithm: str, initiators: str, worst: WorstBySize, budget: Budget | None
) -> Iterator[ExactMeasurement]:
    """Hold a series of worst cases against the declared complexity class and the budget."""
    series = Series(initiators, "worst-found")
    declared = declared_class(declared_bounds(algorithm, initiators), series)
    if declared is None and budget is None:
        return
    worst = extend_series(algorithm, initiators, worst)
    totals = {n: [found.messages] for n, found in worst.items()}
    checked = list[ExactMeasurement]()
    if declared is not None:
        graphs = {n: measure_graph(make_case_scenario(algorithm, n)) for n in totals}
        checked.append(check_class(series, totals, declared, graphs))
    if budget is not None:
        checked.append(check_budget(series, totals, budget))
    for measured in checked:
        yield add_election(measured, algorithm, worst[measured.n])


def add_election(measured: ExactMeasurement, algorithm: str, worst: WorstFound) -> ExactMeasurement:
    """Return the check of a series, with the election that decides it."""
    n = measured.n
    if worst.messages > max_useful_messages(n):
        measured = as_stopped(measured)
    wrong = measured.wrong
    if n in WORST_SIZES:  # more ids would fill the screen
        wrong = [f"{it}, with {describe_election(worst.election)}" for it in wrong]
    scenario = worst.election.apply_to(make_case_scenario(algorithm, n))
    return replace(measured, wrong=wrong, rerun=replay_command(scenario, "simulate"))


def extend_series(algorithm: str, initiators: str, searched: WorstBySize) -> WorstBySize:
    """Return the worst cases at doubling sizes. Above those searched, only patterns are tried."""
    worst = WorstBySize()
    for n in find_algorithm(algorithm).model.possible_sizes(SCALING_SIZES):
        if n in searched:
            worst[n] = searched[n]
        else:
            search = make_search(algorithm, initiators, n)
            search.try_patterns()
            worst[n] = WorstFound(search.messages, search.found)
        if worst[n].messages > max_series_messages(algorithm):
            break
    return worst
