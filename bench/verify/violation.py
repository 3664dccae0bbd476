"""Turn what a search or a random walk found into a short counterexample that can be replayed."""

from collections.abc import Iterator
from typing import Any, NamedTuple

import msgspec

from bench.engines.simulate.nontermination import diagnose_nontermination
from bench.trace.narration import name_by_ids
from bench.trial.execution_record import EventKind
from bench.verify.explorer.enumerate_moves import StateSpace
from bench.verify.explorer.search import (
    MAX_BFS_STATES,
    NONTERMINATION,
    UNDECIDED,
    UNSTABLE,
    SearchResult,
    explore,
    find_shortest,
)
from bench.verify.model_variations import Variation, describe_further_faults
from bench.verify.options import VerifyOptions, command_for, make_system
from bench.verify.replay_walk_shrink import Walk, follow_schedule, shrink


class Violation(NamedTuple):
    """An execution that violates a property, and the variation under which it was found."""

    variation: Variation
    system: StateSpace
    walk: Walk

    @property
    def what(self) -> str:
        """Describe the violation, with nodes named by their ids."""
        assert self.walk.violation is not None
        return name_by_ids(self.walk.violation, self.system.ids)

    @property
    def is_within_model(self) -> bool:
        """Return whether the algorithm's model allows the execution."""
        return not self.variation.options.late or self.system.model.timing != "synchronous"

    @property
    def needs_large_ids(self) -> bool:
        """Return whether the search chose these ids, beyond 1 to n and without a declared range."""
        is_chosen = self.variation.options.ids == "all" and self.system.model.max_id is None
        return is_chosen and max(self.system.ids) > self.system.n

    @property
    def is_in_rerun(self) -> bool:
        """Return whether the execution has a crash that the suite handles for the algorithm."""
        events = [event.what for step in self.walk.steps for event in step.events]
        is_rerun = self.system.model.failures == "none" and EventKind.CRASH in events
        return is_rerun and self.is_within_model

    @property
    def again(self) -> str:
        """Return the command that replays the execution."""
        return command_for(self.variation.options, self.system.scenario, self.walk.schedule)


def replay_violation(variation: Variation, system: StateSpace, found: SearchResult) -> Violation:
    """Replay the counterexample of a search, to record its events."""
    walk = follow_schedule(system, found.counterexample, forever=True)
    if walk.violation and not walk.violation.startswith((UNDECIDED, UNSTABLE)):
        walk = shrink(system, walk)
    walk.violation = walk.violation or found.violation
    if found.violation == NONTERMINATION:
        why = diagnose_nontermination(system.scenario)
        if why:
            walk.violation = f"{walk.violation}; {why}"
    return Violation(variation, system, walk)


def simplify(violation: Violation, asked: VerifyOptions) -> Violation:
    """Shorten the counterexample of a random walk, and keep only the further faults that it needs.

    `asked` holds the bounds that the walk went beyond.
    """
    violation = violation._replace(walk=shrink(violation.system, violation.walk))
    violation = narrow_bounds(violation, asked)  # first, because fewer faults make fewer states
    options = violation.variation.options
    system = make_system(options, violation.system.scenario.algorithm, violation.system.ids)
    system.transitions.stop_reducing()
    if violation.walk.violates_liveness:
        found = explore(system, min(options.limit, MAX_BFS_STATES))
        if not found.violation:
            return violation
        return narrow_bounds(replay_violation(violation.variation, system, found), asked)
    shortest = find_shortest(system, options.limit)
    if not shortest:
        return violation
    walk = follow_schedule(system, shortest)
    return narrow_bounds(Violation(violation.variation, system, walk), asked)


def narrow_bounds(violation: Violation, asked: VerifyOptions) -> Violation:
    """Take back each bound beyond those `asked` for, if the same steps still violate a property."""
    for bounds in list_narrower_bounds(violation.variation.options, asked):
        options = msgspec.structs.replace(violation.variation.options, **bounds)
        system = make_system(options, violation.system.scenario.algorithm, violation.system.ids)
        schedule = violation.walk.schedule
        if not options.duplicates:
            schedule = schedule.replace("<<", "<")  # the second copy may never have arrived
        steps = schedule.split()
        forever = violation.walk.violates_liveness
        walk = follow_schedule(system, steps, lenient=True, forever=forever, max_steps=len(steps))
        if walk.violation:
            violation = Violation(Variation("", options), system, walk)
    options = violation.variation.options
    words = describe_further_faults(options, asked, violation.system.model)
    return violation._replace(variation=Variation(words, options))


def list_narrower_bounds(options: VerifyOptions, asked: VerifyOptions) -> Iterator[dict[str, Any]]:
    """Yield the changes that bring `options` closer to those `asked` for."""
    for name in ("recoveries", "losses", "duplicates", "isolations"):
        if getattr(options, name) > getattr(asked, name):
            yield {name: getattr(asked, name)}
    for epochs in reversed(range(asked.epochs or 1, options.epochs)):
        yield {"epochs": epochs}
    yield {name: getattr(asked, name) for name in ("late", "early_timers", "epochs")}
