"""Define injection points: which fault to inject at which request, as in `try --at`.

Randomly timed faults miss races with a narrow window, such as a leader that pauses between checking
that it owns the lock and renewing it.
"""

import re
from enum import StrEnum

import msgspec


class RequestFault(StrEnum):
    """A fault that can be injected at a request."""

    PAUSE_BEFORE = "hangs before"
    PAUSE_AFTER = "hangs after"
    LATE_REPLY = "late answer"
    LOST_REPLY = "lost answer"
    KILL_BEFORE = "killed before"
    BRIEF_PARTITION = "brief cut"
    SPLIT_CLUSTER = "split cluster"


class Role(StrEnum):
    """The state of the replica that sends a request; the value is its name in `--at`."""

    LEADER = "leader"
    TERMINATING = "terminating leader"  # a leader that got SIGTERM
    CANDIDATE = "candidate"  # competes while there is no leader
    FOLLOWER = "follower"  # stands by while another replica leads


TEMPLATES = {
    RequestFault.PAUSE_BEFORE: "the {role} is paused before {request}",
    RequestFault.PAUSE_AFTER: "the {role} is paused before the reply to {request}",
    RequestFault.LATE_REPLY: "the reply to {request} reaches the {role} late",
    RequestFault.LOST_REPLY: "the reply to {request} never reaches the {role}",
    RequestFault.KILL_BEFORE: "the {role} crashes before {request}",
    RequestFault.BRIEF_PARTITION: "the {role} is partitioned for half the TTL at {request}",
    RequestFault.SPLIT_CLUSTER: (
        "the {role} and its server are partitioned from the other servers at {request}"
    ),
}
ORDINAL_SUFFIXES = {1: "st", 2: "nd", 3: "rd"}
THEN = "; then "  # separates two consecutive faults
NTH_TIME = re.compile(r"(.*), the (\d+)(?:st|nd|rd|th) time")


class InjectionPoint(msgspec.Struct, frozen=True):
    """A fault, and the request at which to inject it."""

    fault: RequestFault
    role: Role  # of the replica that sends the request
    request: str  # as `RequestParser` names it
    skips: int = 0  # how many matching requests to let pass first
    then: "InjectionPoint | None" = None  # the next fault, armed as soon as this one ends

    def describe(self) -> str:
        """Return the text that `--at` accepts for this injection point."""
        text = TEMPLATES[self.fault].format(role=self.role, request=self.request)
        if self.skips:
            count = self.skips + 1
            text += f", the {count}{ORDINAL_SUFFIXES.get(count, 'th')} time"
        if self.then is not None:
            text += f"{THEN}{self.then.describe()}"
        return text

    @property
    def pauses_leader(self) -> bool:
        """Return whether the fault pauses a replica that holds the lock."""
        is_pause = self.fault in (RequestFault.PAUSE_BEFORE, RequestFault.PAUSE_AFTER)
        return is_pause and self.role in (Role.LEADER, Role.TERMINATING)

    @property
    def splits_cluster(self) -> bool:
        """Return whether this fault or a following one partitions the backend cluster."""
        splits_later = self.then is not None and self.then.splits_cluster
        return self.fault == RequestFault.SPLIT_CLUSTER or splits_later


def parse_injection_point(text: str) -> InjectionPoint:
    """Parse the text of an injection point.

    Raises:
        ValueError: if it matches no template.
    """
    text, _, rest = text.strip().partition(THEN)
    then = parse_injection_point(rest) if rest else None
    skips = 0
    if later := NTH_TIME.fullmatch(text):
        text = later[1]
        skips = int(later[2]) - 1
    roles = "|".join(Role)
    # Longest template first, since a shorter one would match its extra words as part of the request
    for fault, sentence in sorted(TEMPLATES.items(), key=lambda it: -len(it[1])):
        pattern = sentence.format(role=f"(?P<role>{roles})", request="(?P<request>.+)")
        if found := re.fullmatch(pattern, text):
            role = Role(found["role"])
            return InjectionPoint(RequestFault(fault), role, found["request"], skips, then)
    like = InjectionPoint(RequestFault.LOST_REPLY, Role.LEADER, "SET … NX PX").describe()
    raise ValueError(f"{text!r} is not an injection point; write for example {like!r}")
