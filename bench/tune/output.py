"""Present the result of `tune` as an answer and a table, or as JSON."""

from collections.abc import Callable, Iterator
from math import isfinite, nan
from typing import Any

import msgspec

from bench._support.shell_commands import format_arguments
from bench.trial.format_names_and_units import algorithm_label, format_time
from bench.trial.network.latency import read_matrix
from bench.tune import etcd
from bench.tune.estimates import (
    CLEAR_S_PER_DAY,
    CRASHES,
    DEFAULT_BOUND,
    STEADY,
    Candidate,
    gains_clearly,
)
from bench.tune.experiment import Experiment
from bench.tune.limits import check_input
from bench.tune.options import HOURS_IN, TuneOptions
from bench.tune.rare_events import Cause
from bench.tune.units import HOUR_S, format_rate, format_setting, format_span

CAUSES = (*map(str, Cause), STEADY, CRASHES)
COLUMNS = (
    "timeout",
    "failover",
    "p99",
    "leaderless",
    *Cause,
    "loss",
    CRASHES,
    "elections",
    "verdict",
)
LEGEND = "Failover time, leaderless time a day with its causes, and spurious elections/{unit}:"


def list_answer(experiment: Experiment, found: Candidate | None) -> list[str]:
    """Return the settings, what they gain, why they were chosen, and any warnings."""
    options = experiment.options
    candidates = experiment.candidates
    target = f" for at most {options.target}" if options.target else ""
    if found is None:
        objection = experiment.judge(candidates[-1])
        assert objection is not None
        longest = format_setting(candidates[-1].timeout_s)
        can_be_longer = options.timeouts_s and not any(check_input(options))
        return [
            f"No recommendation{target}, among timeouts up to {longest}.",
            f"Ruled out by {objection.reason}.",
            f"Next: {'leave out --timeouts' if can_be_longer else objection.remedy}.",
        ]
    timeout, heartbeat = format_setting(found.timeout_s), format_setting(found.heartbeat_s)
    first = f"Recommended{target}: timeout {timeout}, heartbeat {heartbeat}"
    second = f"Simulated: {_describe_outcome(options, found)}"
    if options.is_etcd:
        flags = etcd.format_flags(found.timeout_s, found.heartbeat_s)
        default = next(it for it in candidates if it.timeout_s == etcd.DEFAULT_TIMEOUT_S)
        first = f"Keep etcd's default times: {flags}"
        if found != default:
            first = f"Recommended: {flags}"
            second += f". etcd's defaults: {_describe_outcome(options, default)}"
            if objection := experiment.judge(default):
                second += f" ({objection.verdict})"
    warnings = [f"Warning: {it}." for it in list_warnings(experiment, found)]
    return [first, f"{second}.", f"Limited by {name_limit(experiment, found)}.", *warnings]


def _describe_outcome(options: TuneOptions, candidate: Candidate) -> str:
    if not candidate.is_stable:
        return "endless messages" if candidate.endless_message else "no stable leader"
    elections = _format_elections(candidate, options.format_rate)
    leaderless = f"leaderless {_format_duration(candidate.leaderless_s)} a day"
    failover = f"failover {_format_duration(candidate.failover_p50_s)}"
    return f"{leaderless}, {failover}, spurious elections: {elections}"


def _format_elections(candidate: Candidate, write: Callable[[float], str]) -> str:
    """Format the spurious elections that its leaderless time includes; `write` formats a rate."""
    charged = candidate.charged_per_hour
    if not candidate.spurious_per_hour and charged <= DEFAULT_BOUND:
        return "none seen"
    text = write(charged)
    return text if text == write(candidate.spurious_per_hour) else f"{text} expected"


def name_limit(experiment: Experiment, found: Candidate) -> str:
    """Return what speaks against the timeout before the recommended one."""
    shorter = [it for it in experiment.candidates if it.timeout_s < found.timeout_s]
    if not shorter:
        return "the timeouts that were tried: none was shorter"
    if objection := experiment.judge(shorter[-1]):
        return objection.reason
    return "the leaderless time: no shorter timeout that is allowed has clearly less"


def list_warnings(experiment: Experiment, found: Candidate) -> Iterator[str]:
    """Yield what the recommendation costs, and what the input leaves open."""
    options = experiment.options
    for default in experiment.candidates:
        if options.is_etcd and default.timeout_s == etcd.DEFAULT_TIMEOUT_S != found.timeout_s:
            yield from _list_trades(options, found, default)
            yield "all members of the cluster need the same values, or it may become unstable"
    if options.is_etcd and found.failover_p99_s >= etcd.CLIENT_DEADLINE_S / 2:
        yield (
            f"a failover may take {_format_duration(found.failover_p99_s)} (p99). After 10 s "
            "without etcd, Kubernetes' controllers exit and Patroni demotes its primary, by default"
        )
    if found.timeout_s < etcd.DEFAULT_TIMEOUT_S:
        tolerated = format_setting(found.timeout_s - found.heartbeat_s)
        yield f"any stall or outage of {tolerated} that the input omits may depose the leader"
    elif options.loss and options.interval_s and 2 * options.interval_s > found.timeout_s:
        hidden = format_setting(round(2 * options.interval_s, 1))
        yield f"each lost probe may hide an outage of up to {hidden}: repeat with ping -i 0.2"
    if not options.target and found.charged_per_hour > DEFAULT_BOUND:
        yield "spurious elections count only by their leaderless time; to limit them, give --target"
    if found.leaderless_s_per_day[STEADY] > CLEAR_S_PER_DAY:
        yield f"{STEADY} may still cause elections: try longer --timeouts, or --observe for longer"
    places = len(read_matrix(options.run.get("latency", "")) or ())
    if places > options.n:
        yield f"only the first {options.n} of the matrix's {places} places have a node"


def _list_trades(options: TuneOptions, found: Candidate, default: Candidate) -> Iterator[str]:
    """Yield what becomes worse than with etcd's defaults."""
    if found.timeout_s < default.timeout_s:
        yield "this shortens stalls, but risks more elections, which fail writes in flight"
        return
    if default.is_stable:
        is_calmer = found.spurious_per_hour < default.spurious_per_hour
        gain = "fewer elections" if is_calmer else "a margin against elections"
        stalls = f"{_format_duration(found.failover_p50_s)} after a crash of the leader"
        longest = max((options.silence(found.heartbeat_s, it) for it in options.events), default=0)
        if longest:
            waited = _format_duration(min(longest, found.failover_p50_s))
            stalls += f", and {waited} in the longest pause or outage"
        before = f"The defaults replace the leader in {_format_duration(default.failover_p50_s)}"
        yield f"this trades longer stalls for {gain}: writes stall for about {stalls}. {before}"
    lease = etcd.shortest_lease_s(found.timeout_s)
    yield f"etcd then raises the TTL of any lease to at least {lease} s, so locks fail over later"


def _format_duration(duration_s: float) -> str:
    if not isfinite(duration_s):
        return "no leader"
    return format_setting(round(float(f"{duration_s:.2g}"), 3))


def list_rows(experiment: Experiment, found: Candidate | None) -> Iterator[list[str]]:
    """Yield the cells of each candidate, for `COLUMNS`."""
    hours = HOURS_IN[experiment.options.unit]
    for it in experiment.candidates:
        parts = [it.leaderless_s_per_day[cause] for cause in CAUSES]
        times = (it.failover_p50_s, it.failover_p99_s, it.leaderless_s, *parts)
        cells = [_format_duration(time) if time else "-" for time in times]
        elections = _format_elections(it, lambda per_hour: format_rate(per_hour * hours))
        verdict = "no clear gain"
        if objection := experiment.judge(it):
            verdict = objection.verdict
        elif it == found:
            verdict = "recommended"
        elif found and it.timeout_s > found.timeout_s:
            verdict = "slower"
        elif found and gains_clearly(found, it):
            verdict = "unstable"
        yield [format_setting(it.timeout_s), *cells, elections if it.observed_s else "-", verdict]


def describe_network(options: TuneOptions) -> str:
    """Describe latency, loss and pauses in a phrase."""
    words = [f"latency {options.run.get('latency') or 'uniform up to 1 ms'}, loss {options.loss:g}"]
    for event in options.events:
        if event.cause == Cause.PAUSES:
            every = format_span(HOUR_S / event.per_hour)
            words.append(f"pauses of {format_setting(event.length_s)} every {every}")
    return ", ".join(words)


def describe_conditions(experiment: Experiment) -> str:
    """Name the algorithm, its size and the network."""
    options = experiment.options
    label = "etcd" if options.is_etcd else algorithm_label(experiment.timing.algorithm)
    return f"{label}, {options.n} nodes, {describe_network(options)}"


def list_assumptions(experiment: Experiment) -> list[str]:
    """Return what the prediction takes for granted."""
    options = experiment.options
    assumptions = [experiment.timing.describe()]
    assumptions.append(
        f"The leader crashes {options.crash_rate} (--crash-rate). Each costs a mean failover, and "
        f"so does each election from {STEADY}, whether seen or expected from shorter timeouts"
    )
    if options.is_stall_assumed:
        assumptions.append(
            "Each node is assumed to stall for 500 ms at times, which a timeout must outlast: "
            "etcd's own alert on slow disks begins only there. Shorter --pauses replace that"
        )
    else:
        assumptions.append("No node stalls on its CPU or its disk beyond what --pauses says")
    disk = f"A write to disk takes {format_setting(options.disk_s)}"
    if options.is_disk_assumed:
        disk += ", the limit in etcd's FAQ. --disk replaces that"
    if experiment.timing.writes:
        assumptions.append(disk)
    if measured := options.measured:
        covered = f"{measured.probes:,} probes"
        if options.interval_s:
            covered += f" in {format_span(measured.probes * options.interval_s)}"
        outages = [event.length_s for event in options.events if event.cause == Cause.OUTAGES]
        seen = "no outage"
        if outages:
            per_day = 24 * sum(it.per_hour for it in options.events if it.cause == Cause.OUTAGES)
            seen = f"outages of up to {format_time(max(outages))}"
            seen += f", which are taken to isolate each node {format_rate(per_day)} times a day"
        elif not measured.loss and not measured.interval_s:
            seen = "neither lost probes nor timestamps, so outages may be missing"
        assumptions.append(
            f"The file has {covered}, with {seen}. It cannot show what is rarer than that, or "
            "shorter than two probes. All links are like this one"
        )
    else:
        assumptions.append("The network has no outages. To find yours, give --latency a ping file")
    assumptions.append("Other losses and delays are independent, and no message is retransmitted")
    return assumptions


def _confirmation_cost(experiment: Experiment, candidate: Candidate) -> tuple[float, float]:
    """Return the simulated seconds that confirm the target, and the wall seconds still needed."""
    missing = experiment.missing_seconds(candidate)
    messages = missing * experiment.message_rate(candidate.timeout_s)
    return candidate.observed_s + missing, messages / (
        experiment.run.manifest.messages_per_s or nan
    )


def list_notes(experiment: Experiment, found: Candidate | None) -> Iterator[str]:
    """Yield what follows the table: how sure the recommendation is, and how to use it."""
    options = experiment.options
    if found is None:
        return
    bound = f"the elections from {STEADY} below {options.format_rate(found.causes[STEADY].upper)}"
    if options.target:
        bound = f"the rate below {options.format_rate(found.spurious_per_hour_upper)}"
    observed = f"{format_span(found.observed_s)} of simulated time"
    needed, wall = _confirmation_cost(experiment, found)
    if not experiment.missing_seconds(found):
        yield f"Confirmed for this model: {observed} bound {bound} (95%)"
    elif isfinite(wall):
        cost = f"--confirm simulates {format_span(needed)}, in about {format_span(wall)}"
        yield f"Not confirmed: {observed} only bound {bound} (95%). {cost}"
    else:
        yield f"Not confirmed: the trials only bound {bound} (95%). More --trials narrow that"
    if not options.is_etcd:
        yield f"As options of run: {_format_run_options(experiment, found)}"
        yield "These are no settings for etcd, which elects differently: use -a etcd"


def _format_run_options(experiment: Experiment, candidate: Candidate) -> str:
    options = experiment.timing.run_options(candidate.timeout_s)
    words = ["--profile", "pipes", "-a", experiment.timing.algorithm]
    for assignment in options.pop("param"):
        words += ["--param", assignment]
    for name, value in options.items():
        words += [f"--{name}", value]
    return format_arguments(*words)


def as_json(experiment: Experiment, found: Candidate | None) -> bytes:
    """Return the whole result as one JSON object."""
    options = experiment.options
    recommended: dict[str, Any] | None = None
    if found:
        needed, wall = _confirmation_cost(experiment, found)
        is_confirmed = not experiment.missing_seconds(found)
        flags = etcd.format_flags(found.timeout_s, found.heartbeat_s)
        recommended = msgspec.structs.asdict(found) | {
            "confirmed": is_confirmed,
            "simulated_s_to_confirm": None if is_confirmed else needed,
            "wall_s_to_confirm": None if is_confirmed else wall,
            "etcd_flags": flags if options.is_etcd else None,
            "limited_by": name_limit(experiment, found),
        }
    result = {
        "answer": list_answer(experiment, found),
        "algorithm": "etcd" if options.is_etcd else experiment.timing.algorithm,
        "n": options.n,
        "network": describe_network(options),
        "events": [event._asdict() for event in options.events],
        "target_per_hour": options.target_per_hour,
        "crashes_per_hour": options.crashes_per_hour,
        "candidates": [
            msgspec.structs.asdict(candidate) | {"verdict": cells[-1]}
            for candidate, cells in zip(
                experiment.candidates, list_rows(experiment, found), strict=True
            )
        ],
        "recommended": recommended,
        "assumptions": list_assumptions(experiment),
        "run": str(experiment.run.folder),
    }
    return msgspec.json.encode(result)
