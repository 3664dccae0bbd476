"""Hold what `verify` found for one algorithm and size, and make the last line of such results."""

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from bench._support.plural import pluralize
from bench._support.verdict import Decision, Verdict

WORST_FIRST = (Decision.FAIL, Decision.INCONCLUSIVE, Decision.PASS)
# Why a PASS has no model check
READS_CLOCK = "it reads self.now, so there was no model check"
IS_ASYNCIO = "it is asyncio code, so only timelines were searched"
NO_MODEL_CHECK = (READS_CLOCK, IS_ASYNCIO)


class SizeResult(NamedTuple):
    """The result for one algorithm at one size."""

    outcome: Decision
    reason: str  # of an INCONCLUSIVE, advice may follow after a semicolon
    replay: str | None = None  # the command that reproduces a violation
    rerun: str | None = None  # what goes wrong when the suite reruns it after a crash
    last_term: int | None = None  # up to which a PASS is exhaustive, if a term bounded the search
    limits: tuple[str, ...] = ()  # of what it covers
    states: int = 0  # of a main search that found no violation
    timelines: int = 0  # that were simulated within the model
    timeline: Mapping[str, object] | None = None  # that fails, as `--json` has it
    walked_sizes: tuple[int, ...] = ()  # beyond that of the search, at which walks found nothing
    failed_size: int | None = None  # of the timeline or such a walk that fails

    @property
    def verdict(self) -> Verdict:
        """Return its last line, which counts the states and the timelines."""
        counts = format_counts(self.states, self.timelines)
        reason = self.reason
        if reason in NO_MODEL_CHECK:
            reason = f"no violation in {counts}; {reason}"
        elif self.outcome == Decision.PASS:
            if self.walked_sizes:
                reason += f", nor in {describe_further_walks(self.walked_sizes)}"
            if self.timelines:
                reason += f", nor in {pluralize(self.timelines, 'timeline')}"
        elif self.outcome == Decision.FAIL and counts:
            reason += f" (found after {counts})"
        elif self.outcome == Decision.INCONCLUSIVE and self.states:
            gap, _, _ = reason.partition("; ")  # the advice is printed above
            reason = f"{gap} (no violation in {counts})"
        return Verdict(self.outcome, reason)

    def with_limits(self, *limits: str) -> "SizeResult":
        return self._replace(limits=(*self.limits, *limits))

    def as_json(self) -> dict[str, object]:
        details = self._asdict()
        del details["outcome"], details["reason"], details["failed_size"]
        if self.outcome == Decision.INCONCLUSIVE:
            details["limits"] = (self.reason, *self.limits)
        return {**self.verdict.as_json(), **details}


def format_counts(states: int, timelines: int) -> str:
    """Format the counts that are not 0, as in `12 states and 5,000 timelines`."""
    counts = {"state": states, "timeline": timelines}
    return " and ".join(pluralize(count, noun) for noun, count in counts.items() if count)


def describe_further_walks(sizes: Iterable[int]) -> str:
    return f"random walks among {' and '.join(map(str, sizes))} nodes"


def summarize(findings: Mapping[str, SizeResult], is_sample: bool = False) -> Verdict:
    """Return the verdict on all systems, with the reason of the first that is worst."""
    name = min(findings, key=lambda name: WORST_FIRST.index(findings[name].outcome))
    outcome, reason = findings[name].verdict
    if len(findings) == 1:
        return Verdict(outcome, reason)
    if outcome == Decision.PASS:
        sample = "a sample of the executions of " if is_sample else ""
        reason = f"no violation within the model in {sample}{len(findings)} systems"
        states = sum(found.states for found in findings.values())
        timelines = sum(found.timelines for found in findings.values())
        if counts := format_counts(states, timelines):
            reason += f" ({counts})"
        if sizes := sorted({n for found in findings.values() for n in found.walked_sizes}):
            reason += f", nor in {describe_further_walks(sizes)}"
        if unchecked := sum(found.reason in NO_MODEL_CHECK for found in findings.values()):
            reason += f"; only timelines were searched in {unchecked} of them"
        return Verdict(outcome, reason)
    alike = sum(found.outcome == outcome for found in findings.values())
    return Verdict(outcome, f"{alike} of {len(findings)} systems, first {name}: {reason}")
