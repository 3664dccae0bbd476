"""Capture the output of replicas, and match it against the leadership patterns.

Only the last lines are kept, in memory. They are never written to a file, because they may contain
passwords.
"""

import re
import time
from collections import deque
from collections.abc import Callable
from typing import NamedTuple

from bench.services.workload.program_spec import read_term

MAX_LINES = 400  # for each replica
MAX_LINE_LENGTH = 1000  # characters
ANSI_COLOUR = re.compile(r"\x1b\[[\d;]*m")  # escape sequences may separate the words of a pattern
CHUNK = 1 << 16  # characters; a longer line is split
# A line that says why a program exited; a stack trace or the Node.js version may follow it
ERROR_LINE = re.compile(r"\w*(Error|Exception)\b|\b(error|fatal|panic)\b", re.IGNORECASE)
ERROR_SEARCH_LINES = 20  # how many of the last lines are searched for it


class Line(NamedTuple):
    """A line of a replica's output."""

    number: int
    time: int  # when it was read (ns)
    text: str
    leads: bool | None  # what it says about leadership; None if it matches neither pattern

    @property
    def template(self) -> str:
        """Return its words, without numbers and identifiers."""
        return " ".join(word for word in self.text.split() if word.isalpha())


class Output:
    """The output of one replica, across its restarts.

    Parameters:
        leads: the pattern of a line that reports gaining the leadership.
        stops: the pattern of a line that reports losing it; this one wins if both match.
        tell: called with the time, the new state and the term (or 0) for each matching line.
        operation: the pattern of a line that reports an operation as leader.
        on_operation: called with the time and the fencing token (or 0) for each such line.

    Attributes:
        ambiguous: the last line that matched both `leads` and `stops`, if any did.
    """

    def __init__(
        self,
        leads: str,
        stops: str,
        tell: Callable[[int, bool, int], None],
        operation: str | None = None,
        on_operation: Callable[[int, int], None] = lambda when, token: None,
    ) -> None:
        self.operation = re.compile(operation) if operation else None
        self.on_operation = on_operation
        self.ambiguous: str | None = None
        meanings = ((stops, False), (leads, True))
        self.patterns = [(re.compile(pattern), says) for pattern, says in meanings if pattern]
        self.on_claim = tell
        self.lines = deque[Line](maxlen=MAX_LINES)
        self.changes = deque[Line](maxlen=MAX_LINES)  # the lines that match a pattern
        self.count = 0
        self.templates: set[str] = set()  # distinct lines so far, without numbers
        self.last_new_template_ns = 0

    def classify(self, text: str) -> tuple[bool | None, int]:
        """Return whether a line reports leading (None if it matches nothing), and the term."""
        matches = [(leads, it) for pattern, leads in self.patterns if (it := pattern.search(text))]
        if not matches:
            return None, 0
        if len(matches) > 1:
            self.ambiguous = text.strip()[:MAX_LINE_LENGTH]
        leads, found = matches[0]
        return leads, read_term(found)

    def follow(self, source: int, is_current: Callable[[], bool]) -> None:
        """Read from a pipe until its last writer exits.

        Lines from a dead incarnation are kept, but no longer change the leadership.
        """
        with open(source, encoding="utf-8", errors="replace", newline="\n") as file:
            while text := file.readline(CHUNK):
                now = time.monotonic_ns()
                text = ANSI_COLOUR.sub("", text)
                says, term = self.classify(text.removesuffix("\n"))
                line = Line(self.count, now, text.rstrip()[:MAX_LINE_LENGTH], says)
                self.count += 1
                self.lines.append(line)
                self.record_template(line)
                if says is not None:
                    self.changes.append(line)
                    if is_current():
                        self.on_claim(now, says, term)
                found = self.operation.search(text) if self.operation else None
                if found and is_current():
                    self.on_operation(now, read_term(found))

    def record_template(self, line: Line) -> None:
        """Record the time of a line if its template is new."""
        kind = line.template
        if kind not in self.templates and len(self.templates) < MAX_LINES:
            self.templates.add(kind)
            self.last_new_template_ns = line.time

    def leadership_lines(self, begin: int, end: int) -> list[Line]:
        """Return the claims and step-downs in [begin, end], with their neighbours if still kept."""
        numbers = set[int]()
        was_leading = False
        for line in [*self.changes]:
            if line.leads or was_leading:  # a follower may match `stops` again and again
                numbers |= {line.number - 1, line.number, line.number + 1}
            was_leading = bool(line.leads)
        near = {line for line in [*self.changes, *self.lines] if line.number in numbers}
        return sorted(line for line in near if begin <= line.time <= end)

    def first_lines(self, begin: int, end: int) -> list[Line]:
        """Return the first line of each template in [begin, end], of those that are still kept."""
        lines = [line for line in [*self.lines] if begin <= line.time <= end]
        return sorted({line.template: line for line in reversed(lines)}.values())

    def tail(self, count: int = 1) -> str:
        """Return the last `count` non-empty lines, joined into one."""
        texts = [line.text.strip() for line in [*self.lines]]
        return " / ".join([text for text in texts if text][-count:])

    def last_error(self) -> str:
        """Return the last line that mentions an error, or else the last line."""
        texts = [line.text.strip() for line in [*self.lines][-ERROR_SEARCH_LINES:]]
        reasons = [text for text in texts if ERROR_LINE.search(text)]
        return reasons[-1] if reasons else self.tail()
