"""Check an algorithm with the model checker: all that `verify` does by default, and more."""

from pathlib import Path
from tempfile import TemporaryDirectory

from bench._support.shell_commands import format_command
from bench._support.verdict import Decision
from bench.errors import BadInputError, ReadsClockError
from bench.oracle.checked_simulation import DECLARE_IDS, NonconformingError
from bench.oracle.theorem_check import Runner
from bench.trial.scenario import find_algorithm
from bench.verify.conformance.invariants import RerunError
from bench.verify.explorer.search import explore
from bench.verify.model_check import (
    NEVER_ELECTS,
    ModelCheckResult,
    SearchSummary,
    model_check,
    sample_variations,
)
from bench.verify.model_variations import Variation, list_quorum_samples
from bench.verify.options import SEARCH_LIMIT, VerifyOptions, choose_arrangements, make_system
from bench.verify.rerun import list_crash_free
from bench.verify.timeline_step import TimelineStep
from bench.verify.violation import Violation, replay_violation

# State limit of a bounded search; a few systems have more, and some interleavings go unchecked
MAX_STATES = 70_000
# The same where partial-order reduction does not apply: with exact timers, or with terms in an
# algorithm that becomes quiescent
MAX_UNREDUCED_STATES = 25_000
QUORUM_IDS = (1, 2, 3, 4, 5)
QUORUM_WALKS = 300  # for each kind of fault
QUORUM_WALK_STEPS = 40  # of 16 walks that elected two leaders within 60, the longest took 38
REPLAY_HINT = "find the step in the execution that this replays"


def check_interleavings(algorithm: str, engine: Runner) -> None:
    """Model-check three nodes as `verify` does, search four, and take random walks with five."""
    try:
        # The cheap ones come first, so that most failures are reported within seconds
        violation = search_bounded(algorithm) or sample_quorums(algorithm)
        if violation:
            raise NonconformingError(violation.what, REPLAY_HINT, violation.again)
        verify_by_default(algorithm)
    except ReadsClockError as reads_clock:
        search_only_timelines(algorithm, reads_clock)
    except BadInputError as reason:  # its nodes cannot be compared
        raise NonconformingError(str(reason).removeprefix("--algorithms: ")) from None


def search_only_timelines(algorithm: str, reads_clock: ReadsClockError) -> None:
    """Fail if the timelines, to which the model checker gives way in `verify`, find a violation."""
    with TemporaryDirectory() as unwanted_drawings:
        out = Path(unwanted_drawings)
        options = VerifyOptions(algorithms=(algorithm,), nodes=(3,), timelines=None, out=out)
        found = TimelineStep(options, algorithm, (1, 2, 3)).replace_model_check(reads_clock)
    if found.outcome == Decision.FAIL:
        raise NonconformingError(found.reason, REPLAY_HINT, found.replay or "")


def search_bounded(algorithm: str) -> Violation | None:
    """Search the first states of a system beyond `verify`'s default, and return a violation.

    That is four nodes without a crash. An algorithm with heartbeats has far more executions, so it
    gets three nodes instead, with timers at any time in two elections unless it is synchronous.
    """
    model = find_algorithm(algorithm).model
    if model.safety == "eventual":
        return None
    beats = model.pulse is not None
    n = 3 if beats else 4
    is_late = model.timing == "asynchronous" or (beats and model.timing != "synchronous")
    options = VerifyOptions(algorithms=(algorithm,), nodes=(n,), crashes=0, late=is_late)
    system = make_system(options, algorithm, tuple(range(n, 0, -1)))
    has_terms = model.safety == "ever" and not beats
    limit = MAX_UNREDUCED_STATES if has_terms or system.rules.timed else MAX_STATES
    found = explore(system, limit)
    if not found.violation:
        return None
    return replay_violation(Variation("", options), system, found)


def sample_quorums(algorithm: str) -> Violation | None:
    """Take random walks through five nodes that elect by majority, and return a violation."""
    options = VerifyOptions(algorithms=(algorithm,), nodes=(len(QUORUM_IDS),))
    samples = list(list_quorum_samples(options, find_algorithm(algorithm)))
    return sample_variations(samples, algorithm, QUORUM_IDS, QUORUM_WALKS, QUORUM_WALK_STEPS)


def verify_by_default(algorithm: str) -> None:
    """Fail if `verify -a` without further options would find a violation."""
    options = VerifyOptions(algorithms=(algorithm,), nodes=(3,), limit=SEARCH_LIMIT)
    verdict = search_all(options, algorithm, 3)
    if isinstance(verdict, SearchSummary):
        return
    for crash_free, n in list_crash_free(options, verdict.system):
        search_all(crash_free, algorithm, n)
    raise RerunError(verdict.what, again=verdict.again)


def search_all(options: VerifyOptions, algorithm: str, n: int) -> ModelCheckResult:
    """Model-check `n` nodes, and fail on any violation but one in the suite's rerun."""
    arrangements = choose_arrangements(find_algorithm(algorithm), n, options.ids, options.seed)
    verdict = model_check(options, algorithm, list(arrangements))
    if not isinstance(verdict, SearchSummary):
        if verdict.is_in_rerun:
            return verdict
        is_id_failure = isinstance(verdict, Violation) and verdict.needs_large_ids
        hint = DECLARE_IDS if is_id_failure else REPLAY_HINT
        raise NonconformingError(verdict.what, hint, verdict.again)
    if verdict.never_elects:
        again = format_command("verify", "-a", algorithm)
        raise NonconformingError(NEVER_ELECTS, "call self.elect", again)
    return verdict
