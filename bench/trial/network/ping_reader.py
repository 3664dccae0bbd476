"""Read the saved output of `ping` or `fping`, whole or in part, of any system and language."""

import re

from bench.trial.network.measurements import MAX_PROBES, Probe, RoundTrips

SEQUENCES = 1 << 16  # a sequence number wraps here
MAX_REORDERING = 2000  # probes by which a late reply or a gap at the wrap may be off

HEADER = re.compile(r"ping6?(ing)?\b.* (data|bytes|octets)", re.IGNORECASE)
REPLY = re.compile(r"(?:\S[=<] ?|\], \d+ bytes, )(\d{1,7}(?:[.,]\d+)?) ?(?:ms|мс)")
SEQUENCE = re.compile(r"(?:seq[= ]| : \[)(\d+)")
HOST = re.compile(r"\S+(?= +: \[)|\d+\.\d+\.\d+\.\d+|[\da-f:]*::[\da-f:]*[\da-f]")
TIMESTAMP = re.compile(r"\[(\d+[.,]\d+)\]")
# Probes sent and answered, and on Linux the duration in ms
SUMMARY = re.compile(r"^(\d+) [^\d,:=]{6,}(?:, (\d+) \D.*?(?: (\d+) ?ms)?)?$")
WINDOWS_SUMMARY = re.compile(r" = (\d+), \D+ = (\d+), \D+ = \d+()")
FPING_LIST = re.compile(r"^\S+ +: ((?:[\d.]+|-)(?: [\d.]+| -)+) *$", re.MULTILINE)


def is_ping(text: str) -> bool:
    """Return whether a text looks like the output of a ping."""
    return bool(REPLY.search(text) or FPING_LIST.search(text) or HEADER.match(text.lstrip()))


class Session:
    """The probes of one start of ping."""

    def __init__(self) -> None:
        self.probes: list[Probe] = []
        self.first: int | None = None  # the sequence number of the first probe
        self.times: list[tuple[int, float]] = []  # of replies with a timestamp: index and time (s)
        self.summary: re.Match[str] | None = None

    def locate(self, sequence: int) -> int:
        """Return the index of the probe with a sequence number; negative if it cannot be here."""
        if self.first is None:
            self.first = sequence
            return 0
        last = len(self.probes) - 1
        step = sequence - (self.first + last) % SEQUENCES
        if abs(step) > SEQUENCES - MAX_REORDERING:
            step += SEQUENCES if step < 0 else -SEQUENCES
        return last + step if step > -MAX_REORDERING else -1

    def add(self, sequence: int, trip: Probe) -> bool:
        """Record a reply or a loss. Return False if it belongs to a later start of ping."""
        index = self.locate(sequence)
        if index > MAX_PROBES:
            raise ValueError(f"it has more than {MAX_PROBES:,} probes; keep a part")
        self.probes += [None] * (index + 1 - len(self.probes))
        if trip is None:
            return True
        if index < 0 or self.probes[index] is not None:
            return False
        self.probes[index] = trip
        return True

    def complete(self) -> int:
        """Add the lost probes that only the summary counts; return how many have no known place."""
        if self.summary is None:
            return 0
        replies = len(self.probes) - self.probes.count(None)
        # Otherwise the file is a part of what the summary counts
        if int(self.summary[2] or replies) != replies:
            return 0
        if int(self.summary[1]) > MAX_PROBES:
            raise ValueError(f"its summary counts more than {MAX_PROBES:,} probes; keep a part")
        missing = max(0, int(self.summary[1]) - len(self.probes))
        if self.first is None:
            return missing
        before = min(missing, max(0, self.first - 1))
        self.probes = [*[None] * before, *self.probes, *[None] * (missing - before)]
        return 0

    def interval_s(self) -> float | None:
        """Return the time between two probes, from timestamps or the summary."""
        if len(self.times) > 1:
            (first, began), (last, ended) = self.times[0], self.times[-1]
            return (ended - began) / max(1, last - first)
        if self.summary and self.summary[3] and int(self.summary[1]) > 1:
            return int(self.summary[3]) / (int(self.summary[1]) - 1) / 1e3
        return None


def parse_ping(text: str) -> RoundTrips:
    """Read the probes of one link, or raise ValueError with the reason."""
    lists = FPING_LIST.findall(text)
    replies = filter(REPLY.search, text.splitlines())
    hosts = {host[0] for host in map(HOST.search, replies) if host}
    if len(hosts) > 1 or len(lists) > 1:
        raise ValueError("it holds pings of several hosts; keep the worst link, or write a matrix")
    if lists:
        return RoundTrips.of([None if word == "-" else float(word) for word in lists[0].split()])

    sessions = split_sessions(text)
    if not REPLY.search(text):
        if any(it.summary and int(it.summary[2] or 0) for it in sessions):
            hint = "run ping without -q, and with LC_ALL=C"
            raise ValueError(f"it has a summary, but no line with the time of a reply; {hint}")
        raise ValueError("it has 0 replies; ping a host that answers, with LC_ALL=C")
    unplaced = sum(session.complete() for session in sessions)
    probes = [probe for session in sessions for probe in session.probes]
    longest = max(sessions, key=lambda session: len(session.probes))
    return RoundTrips.of(probes, longest.interval_s(), unplaced)


def split_sessions(text: str) -> list[Session]:
    """Read the lines of a file, to which ping may have written several times."""
    sessions = [Session()]
    is_numbered = SEQUENCE.search(text)
    for line in map(str.rstrip, text.splitlines()):
        session = sessions[-1]
        reply = REPLY.search(line)
        trip = float(reply[1].replace(",", ".")) if reply else None
        if sequence := SEQUENCE.search(line):
            # A duplicate is marked in every language, as in (DUP!)
            if line.endswith("!)"):
                continue
            if not session.add(int(sequence[1]), trip):
                session = Session()
                session.add(int(sequence[1]), trip)
                sessions.append(session)
            if reply and (stamp := TIMESTAMP.match(line)):
                session.times.append((len(session.probes), float(stamp[1].replace(",", "."))))
        elif HEADER.match(line):
            sessions.append(Session())
        elif summary := SUMMARY.search(line) or WINDOWS_SUMMARY.search(line):
            session.summary = summary
        # Windows does not number its probes, and writes a sentence for each lost one
        elif not is_numbered and (reply or line.endswith((".", "。"))):
            session.probes.append(trip)
    return sessions
