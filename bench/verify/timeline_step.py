"""Search the timelines of `verify`, after a short model check or during a long one."""

from collections import Counter
from collections.abc import Iterator
from functools import cached_property

from msgspec.structs import replace

from algorithms.model import Id
from bench._support.plural import pluralize
from bench._support.shared_paths import sharing
from bench._support.verdict import Decision
from bench.engines.base.node_state_history import replay_states
from bench.engines.simulate.engine import SimulateEngine
from bench.errors import ElectionBenchError, ReadsClockError
from bench.oracle.checked_simulation import replay_command
from bench.trial.execution_record import Execution, StopReason
from bench.trial.resolve import runs_asyncio
from bench.trial.scenario import find_variant
from bench.trial.undeclared_knowledge import list_timing_hints
from bench.verify.options import VerifyOptions
from bench.verify.output import INDENT, Write, draw_counterexample, fold
from bench.verify.size_result import READS_CLOCK, SizeResult
from bench.verify.timeline_options import choose_count, keep_program_mode, make_search
from bench.verify.timelines.coverage import list_kinds
from bench.verify.timelines.links import FAST_HOP, SLOW_HOP, with_hop
from bench.verify.timelines.search import TimelineSearch
from bench.verify.timelines.shrink import shrink
from bench.verify.timelines.timeline import Kind
from bench.verify.timelines.trial import Outcome, TimelineTrial
from bench.verify.timelines.wording import describe_failure, describe_timeline

ON_PROCESSES = "-e processes in place of -e simulate tries it on real processes"
NOTHING_CHECKED = "only timelines can check it, and none ran"
FAILURES = {
    Outcome.UNSAFE: "two leaders",
    Outcome.RAISES: "an exception",
    Outcome.STUCK: "a deadlock",
    Outcome.ENDLESS: "an election that does not end",
}
MAKE_REPEATABLE = (
    "something other than the seed decides its course, such as uuid4, secrets or the order of a "
    "set of objects; use the module random, and verify can shrink and replay the timeline"
)
FORGETS = "a restart keeps only the files in self.directory; --recoveries 0 leaves restarts out"
DRAWN_TIMEOUTS = 2  # after the last fault of an election that does not end
# States after which the timelines run first. Until then the model checker has its turn, since its
# counterexample shows every step
LONG_SEARCH = 16_000


class TimelineFailedError(ElectionBenchError):
    """A timeline has failed, so the model check need not go on."""


class TimelineStep:
    """Searches the timelines of one system, at most once.

    Attributes:
        lines: what to print about them.
        states: how many the model checker has met so far.
    """

    def __init__(self, options: VerifyOptions, algorithm: str, ids: tuple[Id, ...]) -> None:
        self.options = options
        self.algorithm = algorithm
        self.ids = ids
        self.lines = list[str]()
        self.states = 0
        variant = find_variant(algorithm, options.parameters.get(algorithm, {}))
        self.handles_faults = variant.model.failures != "none"

    @cached_property
    def result(self) -> SizeResult:
        if not self.handles_faults:
            found = SizeResult(Decision.PASS, "no violation")
            why = 'no timelines: with failures="none", the algorithm handles no fault itself'
            return found.with_limits(why) if self.options.timelines else found
        with keep_program_mode(self.algorithm):
            return search_timelines(self.options, self.algorithm, self.ids, self.lines.append)

    def count_states(self, count: int) -> None:
        """Interrupt a model check that has grown long, and end it if a timeline fails."""
        self.states += count
        if self.states >= LONG_SEARCH and self.result.outcome == Decision.FAIL:
            raise TimelineFailedError

    def replace_model_check(self, reads_clock: ReadsClockError) -> SizeResult:
        """Return the result for an algorithm that reads its clock, which only timelines have."""
        found = self.result
        if found.outcome == Decision.PASS and not self.handles_faults:
            found = search_timelines(self.options, self.algorithm, self.ids, self.lines.append)
        why, _, _ = str(reads_clock).rpartition("; ")
        found = judge_alone(found, READS_CLOCK)
        return found._replace(limits=(f"no model check: {why}", *found.limits))

    def add_to(self, checked: SizeResult) -> SizeResult:
        """Combine the timelines with a model check that found no violation."""
        if self.result.outcome == Decision.FAIL:
            return self.result._replace(states=checked.states)
        return checked._replace(timelines=self.result.timelines).with_limits(*self.result.limits)


def judge_alone(found: SizeResult, why: str) -> SizeResult:
    """Return the result of timelines without a model check; `why` is one of `NO_MODEL_CHECK`."""
    if found.outcome != Decision.PASS:
        return found
    if found.timelines:
        return found._replace(reason=why)
    return found._replace(outcome=Decision.INCONCLUSIVE, reason=NOTHING_CHECKED)


def search_timelines(
    options: VerifyOptions, algorithm: str, ids: tuple[Id, ...], write: Write
) -> SizeResult:
    """Search timelines among these ids, and among more nodes if the options allow it."""
    found = SizeResult(Decision.PASS, "no violation")
    if options.timelines == 0:
        return found
    count, why_fewer = choose_count(options, algorithm, len(ids))
    if not count:
        return found.with_limits(f"no timelines, since {why_fewer} (--timelines)")
    search = make_search(options, algorithm, ids)
    if not search.kinds and search.smallest.node_class.model.failures != "none":
        return found.with_limits("no timelines: the model and the options allow no fault")
    if why_fewer:
        found = found.with_limits(f"fewer timelines, since {why_fewer} (--timelines)")

    outcomes, failed = search.run(count)
    within = outcomes[Outcome.PASSED]
    if failed:
        if failed.is_repeatable():
            failure = report_timeline(options, shrink(search, failed), write)
        else:
            failure = report_unrepeatable(failed, outcomes, write)
        return failure._replace(timelines=within + 1)
    head = f"{algorithm}  n={','.join(map(str, search.sizes))}"
    timelines = pluralize(within, "random timeline")
    write(fold(f"{head}: no violation in {timelines} (seed {options.seed})"))
    write(fold(f"{INDENT}drawn from: {', '.join(search.kinds) or 'elections without a fault'}"))
    if runs_asyncio(search.smallest.node_class):
        fast, slow = (with_hop(search.smallest, it).latency for it in (FAST_HOP, SLOW_HOP))
        write(f"{INDENT}on links of {fast} to {slow}")
    is_limited = options.typed & {"crashes", "recoveries"}
    if search.restarts_all and Kind.RESTART in search.kinds and not is_limited:
        write(f"{INDENT}a majority, or all nodes, may restart at the same time")
    if others := [kind for kind in Kind if kind not in (*search.kinds, Kind.NONE)]:
        write(fold(f"{INDENT}excluded by the model or the options: {', '.join(others)}"))
    return found._replace(timelines=within).with_limits(*list_limits(options, search, outcomes))


def list_limits(
    options: VerifyOptions, search: TimelineSearch, outcomes: Counter[Outcome]
) -> Iterator[str]:
    """Yield what the timelines left out."""
    if flooded := outcomes[Outcome.FLOODED]:
        why = "duplicates multiplied until a guard stopped them"
        yield f"not counted: {pluralize(flooded, 'more timeline')} in which {why}"
    if slow := outcomes[Outcome.LINKS_TOO_SLOW]:
        timelines = pluralize(slow, "more timeline")
        yield f"not counted: {timelines} in which the election ends only on the fastest links"
    if outside := outcomes[Outcome.OUTSIDE_MODEL]:
        timelines = pluralize(outside, "more timeline")
        yield f"not counted: {timelines} outside the model, as when {give_example(search)}"
    if search.longest_timer > max(search.timeouts):
        yield f"a timeline's faults may end before a timer of {search.longest_timer:,.0f} delta"
    is_crash_stop = Kind.CRASH in search.kinds and Kind.RESTART not in search.kinds
    may_restart = Kind.RESTART in list_kinds(search.smallest, {})
    if is_crash_stop and may_restart and "recoveries" not in options.typed:
        yield "no node restarts in a timeline, since no on_recover is known (--recoveries 3)"


def give_example(search: TimelineSearch) -> str:
    """Say how a timeline of covered faults usually breaks the assumptions of the model."""
    model = search.smallest.node_class.model
    if model.is_on_graph:
        return "the graph falls apart"
    if model.timing == "synchronous" and model.pulse is None:
        return "a live node is suspected"
    if len(search.detectors) > 1:
        return "faulty links keep a node from learning of a crash"
    return "links stay too lossy or slow to elect"


def report_timeline(options: VerifyOptions, trial: TimelineTrial, write: Write) -> SizeResult:
    """Print and draw a timeline that fails, with the command that repeats it."""
    scenario = trial.make_failing_scenario()
    engine = SimulateEngine()
    execution, events = engine.play(scenario)
    row, log = engine.describe(scenario, execution, events)
    what, details = describe_failure(trial, row, log)
    shown = replace(scenario, horizon=choose_drawn_horizon(trial, execution) or scenario.horizon)
    _, log = engine.describe(shown, *engine.play(shown))
    if not log.is_deadlock:  # which the diagram says itself
        log.verdict = what
    log.states = replay_states(log)
    steps = describe_timeline(trial, execution)
    command = replay_command(scenario, engine.name)

    lines = [f"{number:4}  {step}" for number, step in enumerate(steps, 1)]
    if any(fault.at is not None for fault in trial.timeline):
        lines.insert(0, f"{INDENT}once the first leader is established:")
    if row.false_suspicions:
        lines.append(f"{INDENT}the failure detector, which uses heartbeats, suspects a live node")
    has_restart = any(fault.kind == Kind.RESTART for fault in trial.timeline)
    if row.violations and has_restart and runs_asyncio(scenario.node_class):
        lines.append(f"{INDENT}{FORGETS}")
    lines += [f"{INDENT}note: {note}" for note in execution.notes]
    lines += [INDENT + it for it in list_timing_hints(row.algorithm, row.false_suspicions)]
    story = "\n".join([*lines, f"{INDENT}WRONG: {details}"])
    with sharing():
        text = f"{story}\n\n{replay_command(scenario, engine.name)}\n"
    drawn = draw_counterexample(options, log, text)
    write(f"{scenario.algorithm}  n={scenario.n}  ids {row.ids}: {what}, in this timeline")
    write(f"\n{INDENT}".join((story, *drawn, f"again: {command}")))
    if row.stop == StopReason.HORIZON and not row.violations:
        write(f"{INDENT}that command shows the first {scenario.horizon:,.0f} s")
    if named := [it for fault in scenario.faults for it in fault.whom.positions]:
        example = f"its {named[0]} is node {scenario.ids[named[0]]}"
        write(f"{INDENT}-f counts nodes from 0, so {example}")
    write(f"{INDENT}{ON_PROCESSES}")
    timeline = {"n": scenario.n, "seed": trial.seed, "faults": scenario.fault, "steps": steps}
    timeline["violation"] = details
    return SizeResult(Decision.FAIL, what, command, timeline=timeline, failed_size=scenario.n)


def report_unrepeatable(
    trial: TimelineTrial, outcomes: Counter[Outcome], write: Write
) -> SizeResult:
    """Print a timeline that has failed, but takes another course each time."""
    (outcome,) = (it for it in outcomes if it.is_failure)
    what = f"{FAILURES[outcome]}, in a timeline that does not repeat"
    scenario = trial.make_scenario()
    write(fold(f"{scenario.algorithm}  n={scenario.n}: {what}"))
    write(fold(f"{INDENT}{MAKE_REPEATABLE}"))
    write(f"{INDENT}the same faults: {replay_command(scenario, SimulateEngine.name)}")
    return SizeResult(Decision.FAIL, what)


def choose_drawn_horizon(trial: TimelineTrial, execution: Execution) -> float | None:
    """Return after how many seconds further events would only crowd the diagram, if they would."""
    if conflicts := execution.monitor.list_conflicts():
        return conflicts[0].time / 1e9 + trial.cluster.delta
    if execution.stop == StopReason.HORIZON:
        return execution.counted_from / 1e9 + trial.make_scenario(DRAWN_TIMEOUTS).horizon
    return None
