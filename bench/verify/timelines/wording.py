"""Say in words what the faults of a timeline did, and what went wrong. Nodes go by their ids."""

from collections.abc import Iterator, Sequence
from typing import assert_never

from algorithms.model import Position
from bench.engines.simulate.run_trial import make_simulation
from bench.trial.events import Log
from bench.trial.execution_record import Execution, StopReason
from bench.trial.faults.whom import ALL, LEADER, parse_whom
from bench.trial.format_names_and_units import join_names
from bench.trial.judge_election import explain_endless
from bench.trial.row import Trial
from bench.trial.scenario import Scenario
from bench.verify.timelines.timeline import TICKS_PER_DELTA, Kind, TimedFault, to_fault
from bench.verify.timelines.trial import TimelineTrial

RATE_VERBS = {Kind.LOSS: "lost", Kind.DUPLICATION: "duplicated", Kind.REORDERING: "reordered"}


def describe_timeline(trial: TimelineTrial, execution: Execution) -> list[str]:
    """Return one phrase for each fault, such as `at 500 ms, a follower (node 1) crashes`."""
    phrases = [FaultWording(it, trial.cluster, execution).describe() for it in trial.timeline]
    return phrases or ["no fault is needed"]


class FaultWording:
    """Puts one fault into words, with the roles that its nodes had when it began."""

    def __init__(self, fault: TimedFault, cluster: Scenario, execution: Execution) -> None:
        self.fault = fault
        self.cluster = cluster
        self.intervals = execution.monitor.intervals
        text = str(to_fault(fault, cluster.delta))
        self.fired = next((it for it in execution.fired if it.name == text), None)
        self.whom = parse_whom("/".join(fault.targets))

    def describe(self) -> str:
        fault = self.fault
        words = self.describe_action()
        if fault.length and fault.kind != Kind.RESTART:
            words += f" for {self.format_ticks(fault.length)}"
        if fault.at is not None:
            return f"at {self.format_ticks(fault.at)}, {words}"
        return words if fault.length else f"throughout, {words}"

    # One case for each kind
    def describe_action(self) -> str:  # noqa: C901
        fault = self.fault
        names = list(dict.fromkeys(map(self.name, self.whom.nodes)))
        nodes = join_names(names) if names else ""
        are, crash, restart = ("are", "crash", "restart")
        if len(names) == 1:
            are, crash, restart = ("is", "crashes", "restarts")
        match fault.kind:
            case Kind.CRASH:
                return f"{nodes} {crash}"
            case Kind.RESTART:
                return f"{nodes} {crash}, and {restart} {self.format_ticks(fault.length)} later"
            case Kind.PAUSE:
                return f"{nodes} {are} paused"
            case Kind.ISOLATION:
                return f"{nodes} {are} isolated{' together' if len(names) > 1 else ''}"
            case Kind.LINK | Kind.ONE_WAY:
                return f"messages {self.name_links()} are dropped"
            case Kind.DELAY:
                where = f"to and from {nodes}" if nodes else self.name_links()
                return f"messages {where} take {self.format_ticks(fault.amount)} longer"
            case Kind.LOSS | Kind.DUPLICATION | Kind.REORDERING:
                return f"{fault.amount}% of all messages are {RATE_VERBS[fault.kind]}"
            case Kind.SLOW:
                return f"{nodes} takes {self.format_ticks(fault.amount)} for each message"
            case Kind.NONE:
                return "no fault is needed: the nodes only run"
            case _:
                assert_never(fault.kind)

    def name_links(self) -> str:
        links = []
        for source, target, both_ways in self.whom.links:
            template = "between {} and {}" if both_ways else "from {} to {}"
            links.append(template.format(self.name(source), self.name(target)))
        return ", and ".join(links)

    def name(self, word: str) -> str:
        """Name the node that a word of the fault meant."""
        if word == ALL:
            return "all others"
        fired = self.fired
        if fired is None:
            return "the leader" if word == LEADER else f"node {self.cluster.ids[int(word)]}"
        position = fired.position if word == LEADER else int(word)
        node = f"node {self.cluster.ids[position]}"
        leaders = {it.position for it in self.intervals if it.begin <= fired.time <= it.end}
        if position in leaders:
            return f"{'the' if len(leaders) == 1 else 'a'} leader ({node})"
        follows = position == fired.position and fired.role == "follower"
        # Only the role of the first node is known, and the others would sound like leaders
        return f"a follower ({node})" if follows and len(self.whom.nodes) < 2 else node

    def format_ticks(self, ticks: int | None) -> str:
        seconds = (ticks or 0) * self.cluster.delta / TICKS_PER_DELTA
        return f"{seconds:g} s" if seconds >= 1 else f"{seconds * 1e3:g} ms"


def describe_failure(trial: TimelineTrial, row: Trial, log: Log) -> tuple[str, str]:
    """Return what went wrong in a few words, and the details."""
    if row.error:
        return log.ending, log.error
    if row.violations:
        step = next((it.text for it in log.wrong_steps), "two leaders: later than the log reaches")
        what, _, details = step.partition(": ")
        return what, details
    scenario = trial.make_long_scenario()
    simulation = make_simulation(scenario)
    execution = simulation.run()
    views = "; ".join(describe_views(execution, scenario))
    if execution.stop != StopReason.HORIZON:
        has_leader = execution.monitor.count_acting() > 0
        what = "nodes never agree on a leader" if has_leader else "no node leads"
        return f"deadlock: {what}", f"{views}; none has set a timer or has a message in flight"
    if endless := explain_endless(execution, scenario):
        return endless, f"in the end, {views}"
    if simulation.runaway:
        stopped = f"it was stopped at the limit of {execution.guard}"
        return "the election does not end", f"{stopped}; so far, {views}"
    waited = f"{scenario.horizon:,.0f} s"
    if simulation.agreed_leader() is not None:
        views += "; but a timer is still set, or messages other than heartbeats go on"
    return f"the election does not end within {waited}", f"by then, {views}"


def describe_views(execution: Execution, scenario: Scenario) -> Iterator[str]:
    """Say which of the live nodes lead or follow which leader in the end."""
    monitor = execution.monitor
    live = sorted(execution.live, key=scenario.ids.__getitem__)
    groups = dict[tuple[str, str], list[Position]]()
    for position in live:
        leader, _, _ = monitor.leaders.get(position, monitor.no_leader)
        if not leader:
            view = ("follow", " no leader")
        elif leader == scenario.ids[position]:
            view = ("lead", "")
        else:
            is_up = scenario.position_of(leader) in live
            view = ("follow", f" node {leader}" if is_up else f" node {leader}, which is down")
        groups.setdefault(view, []).append(position)
    for (verb, rest), positions in groups.items():
        yield conjugate([str(scenario.ids[it]) for it in positions], verb) + rest


def conjugate(ids: Sequence[str], verb: str) -> str:
    """Return words such as `node 1 leads` or `nodes 1 and 2 lead`."""
    return f"node {ids[0]} {verb}s" if len(ids) == 1 else f"nodes {join_names(ids)} {verb}"
