"""Judge the findings of `try`, and explain them.

A judgement never quotes the program's output, which could include passwords.
"""

from collections.abc import Sequence

import msgspec

import bench.services.probe.fault_names as faults
from bench._support.plural import pluralize
from bench._support.text_files import escape_controls
from bench._support.verdict import Decision
from bench.services.infra.process_groups import SHUTDOWN_GRACE
from bench.services.probe.effects import Effect
from bench.services.probe.failover_measurements import (
    FaultFinding,
    IsolatedWork,
    LogLine,
    OutdatedToken,
    ReusedToken,
    SkippedFault,
    SplitBrain,
    StaleLeader,
)
from bench.services.probe.fault_names import CUT, NO_FAULT, RESTART, UPDATE, name_fault
from bench.services.probe.injection_points import RequestFault
from bench.services.workload.program_replicas import ACT_VARIABLE, format_last_output
from bench.services.workload.program_spec import Program

SHOWN_LINES = 12  # of the replicas' output around a fault
SHOWN_WIDTH = 160  # characters of such a line
# For each fault, phrases for its injection and its end
PAUSED = ("was paused", "was resumed")
KILLED = ("was killed", "was restarted")
ISOLATED = ("was partitioned", "was reconnected")
TERMINATED = ("got SIGTERM", "was restarted")
FAULT_PHRASES = {
    faults.CRASH: KILLED,
    faults.PAUSE: PAUSED,
    CUT: ISOLATED,
    faults.SHUTDOWN: TERMINATED,
    RESTART: ("lost the backend", "reached the backend again"),
    UPDATE: TERMINATED,
    faults.LONG_PAUSE: ("was paused for its successor's whole turn", "had its peers back"),
    faults.FOLLOWER_CRASH: KILLED,
    faults.FOLLOWER_PAUSE: PAUSED,
    faults.FOLLOWER_PARTITION: ISOLATED,
    faults.BACKEND_OUTAGE: ("lost the backend for over a TTL", "reached the backend again"),
    faults.MAJORITY_LOSS: ("lost its quorum", "had its peers back"),
    faults.STAGGERED_START: ("was killed with all others", "had all its peers back"),
    faults.CLOCK_FORWARD: ("had its clock set 10 min ahead", "kept that clock"),
    faults.CLOCK_BACK: ("was killed as all clocks were set 10 min back", "was restarted"),
    faults.LATE_CRASH: KILLED,
    NO_FAULT: ("", ""),
    RequestFault.PAUSE_BEFORE: PAUSED,
    RequestFault.PAUSE_AFTER: PAUSED,
    RequestFault.LATE_REPLY: ("waited for a reply", "got the reply"),
    RequestFault.LOST_REPLY: ("lost a reply", "lost its connection"),
    RequestFault.KILL_BEFORE: KILLED,
    RequestFault.SPLIT_CLUSTER: (
        "was partitioned together with its backend server",
        "was reconnected",
    ),
    RequestFault.BRIEF_PARTITION: ("was partitioned briefly", "was reconnected"),
}
# Phrases for faults that concern all replicas
GLOBAL_FAULT_PHRASES = {
    UPDATE: "All replicas were restarted in a rolling update",
    faults.BACKEND_OUTAGE: "The backend came back after an outage",
    faults.MAJORITY_LOSS: "A majority of the replicas was killed and restarted",
    faults.STAGGERED_START: "The replicas were started one by one",
    NO_FAULT: "No fault had been injected",
}
# seconds for which a resumed leader may use its old token: it needs a round trip to notice
MIN_OUTDATED_TIME = 0.3
ROUNDING = 1e-6  # seconds by which a sum of times may be off
TERM_HINT = (
    "If the old leader cannot commit, as in Raft, capture its term with (?P<term>\\d+) in --leads, "
    "or tolerate the overlap with --max-overlap."
)
AMBIGUOUS_TURNS = (
    "Several replicas perform operations, which may be turns with a lock for each or split brain."
)
JOB_HINT = (
    "If each job takes the lock anew, log its start and its end for --operation START --stops END."
)
WORK_HINT = (
    "If it logs each operation as leader, use --operation PATTERN without --leads and --stops; "
    f"otherwise let it send a UDP datagram to {ACT_VARIABLE} for each."
)
OVERLAP_HINT = "--max-overlap sets how long two replicas may lead; a longer overlap fails."
UNENDED_OVERLAP = (
    "Two replicas still led when the observation ended, before --max-overlap had passed; "
    "lower that, or raise --timeout."
)
LATE_JOB = (
    "Replica {victim} resumed a job after another had begun one, so its result may be stale; "
    "only a fencing token or a transaction can protect it."
)


class Limits(msgspec.Struct, frozen=True):
    """The thresholds for a verdict, in seconds."""

    patience: float  # how long to wait for a leader; a fault that leaves none gets longer
    leaderless: float  # the longest acceptable leaderless time
    resolution: float  # the shortest split brain that can be detected
    # the longest acceptable overlap; None accepts no split brain, and any stale leader that ends
    overlap: float | None = None


class Judgement(msgspec.Struct, frozen=True):
    """A violation, or the reason why a finding is inconclusive; both are empty on a pass."""

    wrong: str = ""
    doubt: str = ""
    is_split_brain: bool = False  # whether that is the violation
    advice: tuple[str, ...] = ()  # on how to get a clearer verdict; a report gives each once

    @property
    def outcome(self) -> Decision:
        """Return the verdict."""
        if self.wrong:
            return Decision.FAIL
        return Decision.INCONCLUSIVE if self.doubt else Decision.PASS


Judged = Sequence[tuple[FaultFinding, Judgement]]


def severity(judged: tuple[FaultFinding, Judgement]) -> tuple[bool, bool, bool, float, float]:
    """Return a sort key that ranks outcomes by severity."""
    finding, verdict = judged
    kind = verdict.is_split_brain, bool(verdict.wrong), bool(verdict.doubt)
    return *kind, finding.overlap, finding.gap


def judge(finding: FaultFinding, program: Program, limits: Limits) -> Judgement:
    """Judge a finding, and explain the cause where it is known."""
    verdict = judge_leadership(finding, program, limits)
    if not finding.exits:
        return verdict
    unprovoked = "although no fault was injected into it"
    exits = {f"Replica {it.who + 1} exited {it.how}, {unprovoked}.": None for it in finding.exits}
    lines = filter(None, (verdict.wrong, *exits, verdict.doubt))
    return msgspec.structs.replace(verdict, wrong="\n".join(lines), doubt="")


def judge_leadership(finding: FaultFinding, program: Program, limits: Limits) -> Judgement:
    """Judge whether at most one replica led, and whether one did soon enough."""
    happened, _ = FAULT_PHRASES[finding.fault]
    what = f"Replica {finding.victim + 1} {happened}"
    safety = judge_safety(finding, program, limits)
    if safety.wrong:
        return safety
    if finding.force_killed:
        late = f"but still ran {SHUTDOWN_GRACE:g} s later, and was killed"
        return Judgement(wrong=f"{what}, {late}.")
    if finding.missing == Effect.STOPPED:  # the victim may rightly lead
        return safety
    liveness = judge_liveness(finding, limits, what)
    return safety if safety.doubt and not liveness.wrong else liveness


def judge_safety(finding: FaultFinding, program: Program, limits: Limits) -> Judgement:
    """Judge whether two replicas led at once, and whether their tokens protect a store."""
    if finding.pace.is_ambiguous and finding.pace.takes_turns:
        return Judgement(doubt=AMBIGUOUS_TURNS, advice=(JOB_HINT,))
    overlap = judge_overlap(finding, program, limits)
    was_isolated = finding.missing != Effect.ISOLATED
    if finding.isolated_work and was_isolated and not (overlap and overlap.wrong):
        return judge_isolated_work(finding.isolated_work, finding.bypasses)
    if overlap:
        return overlap
    if violation := find_fencing_violation(finding, limits):
        return Judgement(wrong=violation)
    if limits.overlap and has_unended_overlap(finding, limits.resolution):
        return Judgement(doubt=UNENDED_OVERLAP)
    if program.logs_jobs and limits.overlap is None and resumes_stale_job(finding):
        return Judgement(doubt=LATE_JOB.format(victim=finding.victim + 1))
    late = finding.late
    if late is not None and (limits.overlap is None or late.duration > limits.overlap):
        seen = f"Replica {late.old + 1} performed {pluralize(late.count, 'operation')}"
        unless = "which is split brain unless it had taken the lock anew"
        doubt = f"{seen} after the first of replica {late.new + 1}, {unless}."
        return Judgement(doubt=doubt, advice=(JOB_HINT,))
    return Judgement()


def judge_overlap(finding: FaultFinding, program: Program, limits: Limits) -> Judgement | None:
    """Judge two leaders at once; return None if there were none, or only too briefly."""
    split_brain = finding.split_brain
    if split_brain is None or finding.overlap < max(limits.resolution, limits.overlap or 0):
        return None
    was_isolated = split_brain.in_partition and split_brain.victim_kept_leading
    if finding.pace.is_ambiguous and not was_isolated:
        seen = f"One replica worked before the fault and two for {format_length(finding)} after it"
        doubt = f"{seen}, which is split brain unless each operation takes the lock anew."
        return Judgement(doubt=doubt, advice=(JOB_HINT,))
    if split_brain.worked or limits.overlap is not None:
        wrong = explain_overlap(finding, program, split_brain)
        return Judgement(wrong=wrong, is_split_brain=True, advice=list_term_hints(program))
    # A busy machine alone can cause a shorter overlap
    if finding.overlap < effective_resolution([finding], program, limits.resolution):
        return None
    # A limit would also accept short jobs that run without the lock
    how = JOB_HINT if finding.pace.takes_turns else OVERLAP_HINT
    advice = (*list_term_hints(program), how, WORK_HINT)
    return Judgement(doubt=explain_doubt(finding, program, split_brain), advice=advice)


def judge_isolated_work(work: IsolatedWork, bypasses: Sequence[str]) -> Judgement:
    """Judge the work of an isolated replica, which may have connections beside the proxy."""
    seen = format_isolated_work(work)
    if bypasses:
        unless = f"It had no lock, unless it took one at {', '.join(bypasses)}"
        return Judgement(doubt=f"{seen}\n{unless}; add that address to --through.")
    cause = "Does it go on after a timeout or an error?"
    return Judgement(wrong=f"{seen}\nIt could not take the lock back. {cause}")


def format_isolated_work(work: IsolatedWork) -> str:
    """Describe when an isolated replica began to work."""
    began = f"Replica {work.who + 1} began work after {work.after:.1f} s of isolation"
    return f"{began}, although replica {work.other + 1} had worked meanwhile."


def find_fencing_violation(finding: FaultFinding, limits: Limits) -> str | None:
    """Describe what is wrong with the leaders' terms or tokens; return None if nothing is."""
    stale = finding.stale_leader
    if stale is not None and is_too_stale(stale, limits):
        return format_stale_leader(stale, limits)
    if finding.reused is not None:
        return format_reused_token(finding.reused)
    outdated = finding.outdated
    if outdated is not None and outdated.duration >= max(MIN_OUTDATED_TIME, limits.overlap or 0):
        return format_outdated_token(outdated)
    return None


def has_unended_overlap(finding: FaultFinding, least: float) -> bool:
    """Return whether two leaders overlapped for `least` seconds, and were not seen to end it."""
    stale = finding.stale_leader
    if stale is not None and stale.duration >= least and not stale.stepped_down:
        return True
    return finding.overlap >= least and is_cut_short(finding)


def is_cut_short(finding: FaultFinding) -> bool:
    """Return whether only the end of the observation or of a partition ended a split brain."""
    if finding.split_brain is None:
        return False
    until = finding.split_brain.since + finding.split_brain.claimed
    healed = finding.ended if finding.split_brain.in_partition else None
    return until >= (healed or finding.observed) - ROUNDING


def resumes_stale_job(finding: FaultFinding) -> bool:
    """Return whether the victim was paused within its job until another replica had begun one."""
    is_pause = finding.fault in (faults.PAUSE, faults.LONG_PAUSE)
    return is_pause and finding.missing is None and finding.failover is not None


def is_too_stale(stale: StaleLeader, limits: Limits) -> bool:
    """Return whether a stale leader outlasted `--max-overlap`, or else the whole observation."""
    if stale.duration < limits.resolution:
        return False
    if limits.overlap is None:
        return not stale.stepped_down
    return stale.duration > limits.overlap


def stays_leaderless(finding: FaultFinding, limits: Limits) -> bool:
    """Return whether the wait for a leader was in vain."""
    return finding.final_gap > limits.patience / 2 or not finding.returned


def judge_liveness(finding: FaultFinding, limits: Limits, what: str) -> Judgement:
    """Judge whether a leader emerged soon enough after the fault that `what` describes."""
    if not finding.returned:
        return Judgement(wrong=f"{what}, and never led again, even as the only running replica.")
    what = GLOBAL_FAULT_PHRASES.get(finding.fault, what)
    lacking = f"{what}, and there was no leader for {finding.gap:.1f} s"
    if stays_leaderless(finding, limits):
        return Judgement(wrong=f"{lacking}, until the observation ended.")
    limit = f"--max-failover is {limits.leaderless:g} s"
    if finding.gap > limits.leaderless:
        return Judgement(wrong=f"{lacking}; {limit}.")
    if finding.fault == NO_FAULT:
        return Judgement(doubt=f"{what}, but no leader stayed long enough to inject one.")
    if finding.pause > limits.leaderless:
        seen = f"{what}, and the leader used almost no CPU time for {finding.pause:.1f} s; {limit}."
        unknown = "Its log does not show whether it worked then, or only retried a request."
        return Judgement(doubt=f"{seen}\n{unknown}", advice=(WORK_HINT,))
    return Judgement()


def format_missed(finding: FaultFinding) -> str:
    """Explain that a fault proves nothing because an effect is missing, and what would help."""
    assert finding.missing is not None
    route = "does the program also reach the backend at another address?"
    lease = "if its lease is longer, raise --timeout"
    if finding.bypasses:
        direct = f"it bypasses the proxy to reach {', '.join(finding.bypasses)}"
        route = f"{direct}, so give it that address in a variable of --through"
        lease = f"{route}; {lease}"
    victim = f"replica {finding.victim + 1}"
    return finding.missing.value.format(
        victim=victim, waited=finding.observed, route=route, lease=lease
    )


def format_skipped(skipped: Sequence[SkippedFault]) -> list[str]:
    """Format the skipped faults, one line for each reason."""
    by_reason: dict[str, list[str]] = {}
    for it in skipped:
        by_reason.setdefault(it.reason, []).append(name_fault(it.fault))
    return [f"Not tested: {', '.join(names)}; {reason}." for reason, names in by_reason.items()]


def format_success(program: Program, has_service: bool) -> str:
    """Format what a pass does not cover, given how leadership was observed."""
    lines = []
    if program.leads or program.ask:
        source = "Answers" if program.ask else "Logs"
        how = f"use {ACT_VARIABLE} or --operation to detect it"
        lines.append(f"{source} cannot show work done after stepping down; {how}.")
    if has_service:
        lines.append("Not tested: a backend that loses its data.")
    return "\n".join(lines)


def effective_resolution(
    findings: Sequence[FaultFinding], program: Program, resolution: float
) -> float:
    """Return the shortest split brain that these findings would show, in seconds.

    On a busy machine, log lines and HTTP answers are read late. Datagrams have kernel timestamps.
    A split brain can also fit between two rare operations.
    """
    if not program.sends_datagrams:
        resolution += max((finding.max_stall for finding in findings), default=0)
    return max([resolution, *(finding.pace.period_ns / 1e9 for finding in findings)])


def format_split_brain(finding: FaultFinding, split_brain: SplitBrain) -> str:
    """Describe which replicas led at the same time, and when."""
    old = f"replica {split_brain.old + 1}"
    new = f"replica {split_brain.new + 1}"
    if finding.fault == NO_FAULT:
        return f"{old.capitalize()} and {new} led at the same time, with no fault active."
    until = "still led at the end"
    if split_brain.until is not None:
        until = f"led until {split_brain.until:.1f} s"
    happened, _ = FAULT_PHRASES[finding.fault]
    who = " and" if split_brain.victim_kept_leading else f". Then {old}"
    beside = f"beside {new} from {split_brain.since:.1f} s on"
    return f"Replica {finding.victim + 1} {happened}{who} {until}, {beside}."


def format_stale_leader(stale: StaleLeader, limits: Limits) -> str:
    """Describe a stale leader that lasted too long."""
    old = f"replica {stale.old + 1} still claimed term {stale.old_term}"
    new = f"replica {stale.new + 1} led in term {stale.new_term}"
    why = "it did not step down before the observation ended"
    if limits.overlap is not None:
        why = f"--max-overlap is {limits.overlap:g} s"
    return f"Stale leader for {stale.duration:.1f} s: {old} while {new}; {why}."


def format_reused_token(reused: ReusedToken) -> str:
    """Describe why a fencing token gives no protection."""
    old = f"Replica {reused.old + 1} had led with fencing token {reused.highest}"
    new = f"replica {reused.new + 1} then began with token {reused.token}"
    follows = f"would reject the operations of replica {reused.new + 1}"
    if reused.token == reused.highest:
        follows = "could not tell them apart"
    return f"{old}, and {new}: a store that checks tokens {follows}."


def format_outdated_token(outdated: OutdatedToken) -> str:
    """Describe a replica that kept working although it had lost the lock in between."""
    old = f"Replica {outdated.old + 1} kept working for {outdated.duration:.1f} s"
    how = f"({outdated.count:,} operations) with fencing token {outdated.token}"
    new = f"replica {outdated.new + 1} had used token {outdated.highest}"
    return f"{old} {how} after {new}.\nIt did not notice that it had lost the lock."


def explain_overlap(finding: FaultFinding, program: Program, split_brain: SplitBrain) -> str:
    """Describe a split brain, and its cause where that is known."""
    seen = format_split_brain(finding, split_brain)
    unless = ""
    if finding.never_logged_stop and split_brain.until is None:
        unless = f", unless replica {split_brain.old + 1} stepped down without a --stops line"
    headline = f"Split brain for {format_length(finding)}{unless}. {seen}"
    reasons = [headline, explain_cause(finding, program, split_brain)]
    if split_brain.stale:
        old = f"Replica {split_brain.old + 1} performed {split_brain.stale:,} operations"
        checked = ""
        if split_brain.accepted is not None:
            checked = f"; a store that checks tokens would accept {split_brain.accepted:,} of them"
        reasons.append(f"{old} after replica {split_brain.new + 1} took over{checked}.")
    return "\n".join(filter(None, reasons))


def explain_cause(finding: FaultFinding, program: Program, split_brain: SplitBrain) -> str | None:
    """Return why the old leader kept leading, or None if that is not visible from outside."""
    if finding.crashed_all:
        return "All replicas were restarted with it. Do they go on without the lock after a wait?"
    if finding.isolated_work and finding.pace.takes_turns:
        return format_isolated_work(finding.isolated_work)
    if not split_brain.victim_kept_leading:
        return None
    if finding.never_logged_stop and split_brain.until is None:
        sign = "--stops would show that"
        if program.stops:
            sign = f"no replica printed a line that matches {program.stops!r}"
        return f"If it stepped down, it did so silently: {sign}."
    if finding.waited > split_brain.since:
        waited = f"{finding.waited:.1f} s"
        free = f"another replica led after {split_brain.since:.1f} s"
        return f"Its client waits {waited} for a reply, but {free}."
    if finding.ended is None or finding.fault in (RESTART, *faults.CLOCK_FAULTS):
        return None
    if split_brain.until is None or split_brain.until > finding.ended:
        _, back = FAULT_PHRASES[finding.fault]
        when = f"after {finding.ended:.1f} s"
        may_be_new = finding.fault in faults.DEPOSING and not split_brain.in_partition
        unless = ", unless it took the lock anew" if may_be_new and split_brain.stale else ""
        return f"It still led when it {back}, {when}: no local lease deadline stopped it{unless}."
    return None


def explain_doubt(finding: FaultFinding, program: Program, split_brain: SplitBrain) -> str:
    """Explain what was seen of a possible split brain, and how to settle it."""
    old = f"replica {split_brain.old + 1}"
    seen = f"{old} used CPU time only in short bursts, so it may have been retrying a request"
    if not split_brain.idle_means_blocked:
        seen = f"{old} was mostly idle even before the fault, so its CPU time does not show work"
    unknown = "only --operation can show whether both worked"
    both = f"Two replicas claimed to lead for {format_length(finding)}; {unknown}."
    lines = (
        f"{both} {format_split_brain(finding, split_brain)}",
        explain_cause(finding, program, split_brain),
        f"That is by their logs; {seen}.",
    )
    return "\n".join(filter(None, lines))


def list_term_hints(program: Program) -> tuple[str, ...]:
    """Return the hint on terms if the replicas elect among themselves, and name none."""
    fits = program.has_peers and (program.leads or program.ask) and not program.reports_terms
    return (TERM_HINT,) if fits else ()


def format_length(finding: FaultFinding) -> str:
    """Format the duration of split brain for a sentence, as `format_overlap` does for the table."""
    return format_overlap(finding, 0).replace(">", "at least")


def format_time(time: float, least: float) -> str:
    """Format a time for the table, or a dash if it is below the resolution `least`."""
    return f"{time:.1f} s" if time >= least else "—"


def choose_log_lines(finding: FaultFinding) -> list[LogLine]:
    """Return the first lines after the fault, or those around a violation that came later."""
    when = 0.0
    if finding.isolated_work:
        when = finding.isolated_work.after
    elif finding.split_brain and finding.overlap:
        when = finding.split_brain.since
    earlier = sum(line.after < when for line in finding.log_lines)
    first = max(0, earlier - 2 * SHOWN_LINES // 3)
    return finding.log_lines[first : first + SHOWN_LINES]


def format_timeline(finding: FaultFinding) -> list[str]:
    """Format a timeline of the fault and of the replicas' output around it."""
    happened, back = FAULT_PHRASES[finding.fault]
    victim = f"replica {finding.victim + 1}"
    events = []
    if happened:
        events.append((0.0, f"{victim} {happened}"))
    if finding.ended is not None:
        events.append((finding.ended, f"{victim} {back}"))
    for line in choose_log_lines(finding):
        text = escape_controls(line.text)[:SHOWN_WIDTH]
        events.append((line.after, f"replica {line.who + 1}: {text}"))
    lines = [f"{when:8.1f} s  {what}" for when, what in sorted(events, key=lambda it: it[0])]
    for who, last in {end.who: end.last for end in finding.exits}.items():
        lines.append(f"Replica {who + 1} exited; {escape_controls(format_last_output(last))}")
    return lines


def format_overlap(finding: FaultFinding, least: float) -> str:
    """Format the duration of split brain, with `>` if only the trial ended it."""
    text = format_time(finding.overlap, least)
    return f"> {text}" if finding.overlap >= least and is_cut_short(finding) else text
