"""Put into words who leads a running trial. A `LeaderHistory` decides that, as for a row."""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Iterator
from operator import attrgetter

import msgspec

from algorithms.model import Id
from bench._support.plural import pluralize
from bench.trial.events import Event
from bench.trial.execution_record import FOREVER, Conflict
from bench.trial.format_names_and_units import format_time, join_names, name_some
from bench.trial.leader_periods import LeaderHistory, Period
from bench.trial.two_leaders import TwoLeaders

WINDOW_NS = 60_000_000_000  # of the strip; older periods only count in sums
# The names of periods, besides those of `TwoLeaders`
LEADERLESS = "leaderless"
NO_QUORUM = "no quorum"  # leaders are left that cannot commit: downtime, but not leaderless
ONE_LEADER = "one leader"
OUTAGES = {LEADERLESS, NO_QUORUM}


class Headline(msgspec.Struct):
    """What the page says in large letters, and in the line below them."""

    state: str  # the name of the current period
    clock: str | float  # a text, or a time (ms) from which the page counts on
    text: str


def name_period(period: Period) -> str:
    """Return the words of the page's legend for a period."""
    return period.two_leaders or name_effect(period)


def name_effect(period: Period) -> str:
    """Return the name of a period for its clients, to whom two stale leaders are an outage."""
    if not period.leaders:
        return LEADERLESS
    if period.lacks_quorum and period.two_leaders is not TwoLeaders.SPLIT_BRAIN:
        return NO_QUORUM
    return period.two_leaders or ONE_LEADER


def list_current(period: Period) -> list[Id]:
    """Return the leaders of a period that are not stale."""
    return sorted(set(period.leaders) - set(period.stale))


class Leadership:
    """The recent periods of a running trial. Times are in ns.

    Attributes:
        periods: those of the last `WINDOW_NS`. The last one has no end.
        since: when the last fault began or ended, or the trial began.
        expired: the seconds from then until the first of the `periods`, by name.
        expired_spell: what `measure_spell` returns for the start of the `periods`.
        carried: what it returns for `since`.
        conflicts: the violations of the safety property.
    """

    def __init__(self, history: LeaderHistory, began: int) -> None:
        self.history = history
        self.periods = [Period(began, FOREVER, leaders=(), is_served=False)]
        self.since = began
        self.expired = defaultdict[str, float](float)
        self.expired_spell = dict[str, float]()
        self.carried = dict[str, float]()
        self.conflicts = list[Conflict]()
        self.is_outdated = False

    def follow(self, event: Event) -> None:
        """Apply a change of leader, or a fault. `update` then takes it into account."""
        self.history.follow(event)
        self.is_outdated = True

    def measure_from(self, now: int) -> None:
        """Begin new sums, because a fault begins or ends."""
        self.since = now
        self.expired.clear()
        self.carried = self.measure_spell(now)

    def update(self, now: int) -> Period:
        """Ask the history if it has changed, move the window, and return the current period."""
        begin = int(self.periods[0].begin)
        if self.is_outdated:
            self.is_outdated = False
            # Otherwise a view takes 250 ms after an hour with an election in each second, not 20
            self.history.forget_followers(begin)
            self.conflicts = self.history.monitor.list_conflicts()
            is_violated = bool(self.conflicts)
            counted_from = 0  # the row of a live trial counts from its start
            periods = self.history.list_periods(begin, FOREVER, counted_from, is_violated)
            self.periods = list(periods)
        begin = max(begin, now - WINDOW_NS)
        self.expired = self.measure(begin)
        self.expired_spell = self.measure_spell(begin)
        self.periods = list(self.list_periods(begin, FOREVER))
        return self.get_period(now)

    def get_period(self, time: int) -> Period:
        """Return the period that includes a time."""
        following = bisect_right(self.periods, time, key=attrgetter("begin"))
        return self.periods[max(following - 1, 0)]

    def list_periods(self, begin: int, end: int) -> Iterator[Period]:
        """Yield the periods between two times, clipped to both."""
        for period in self.periods:
            if max(period.begin, begin) < min(period.end, end):
                yield period._replace(begin=max(period.begin, begin), end=min(period.end, end))

    def measure(self, end: int) -> defaultdict[str, float]:
        """Return the seconds from the last fault until a time, by the name of their period."""
        seconds = self.expired.copy()
        for period in self.list_periods(self.since, end):
            for name in {name_period(period), name_effect(period)}:
                seconds[name] += period.seconds
        return seconds

    def measure_spell(self, end: int) -> dict[str, float]:
        """Return the seconds of the outage or other state that lasts until a time, by name.

        Faults do not interrupt it.
        """
        seconds = self.expired_spell.copy()
        for period in self.list_periods(0, end):
            name = name_effect(period)
            if name not in seconds and not {name, *seconds} <= OUTAGES:
                seconds.clear()
            seconds[name] = seconds.get(name, 0) + period.seconds
        return seconds

    def make_headline(self, now: int) -> Headline:
        """Say who leads, and how long split brain or an outage has lasted.

        After an outage, it gives the whole time of those that have ended since the last fault.
        """
        period = self.get_period(now)
        state = name_period(period)
        lasted_ms = 1000 * sum(self.measure_spell(now + 1).values())
        if state == LEADERLESS:
            return Headline(state, lasted_ms, "Leaderless")
        stale = self.describe_stale(period)
        if name_effect(period) == NO_QUORUM:
            acting = [f"{it} still acts as leader." for it in list_current(period)]
            text = " ".join(["No leader has a quorum.", *acting, stale])
            return Headline(state, lasted_ms, text.strip())
        leaders = name_some([str(it) for it in list_current(period)])
        if state == TwoLeaders.SPLIT_BRAIN:
            return Headline(state, lasted_ms, f"Split brain: {leaders} lead")
        seconds = self.measure(now)
        outage = {name: self.carried.get(name, 0) + seconds[name] for name in OUTAGES}
        if not any(outage.values()):
            return Headline(state, f"Node {leaders}", f"leads. {stale}".strip())
        what = "without a quorum" if outage[NO_QUORUM] else LEADERLESS
        text = f"{what}. Now {leaders} leads. {stale}"
        return Headline(state, format_time(sum(outage.values())), text.strip())

    def describe_stale(self, period: Period) -> str:
        """Name the stale leaders of the current period with their terms, if those are known."""
        monitor = self.history.monitor
        said = []
        for leader in period.stale:
            _, term, _ = monitor.leaders.get(monitor.ids.index(leader), monitor.no_leader)
            of_term = f" of term {term}" if term else ""
            said.append(f"{leader} is a stale leader{of_term}.")
        return " ".join(said)

    def describe_outcome(self, now: int, messages: int | None, is_over: bool) -> str:
        """Describe what happened since the last fault. What still lasts is left to the headline.

        `messages` is None for a real system, whose messages cannot be seen.
        """
        period = self.get_period(now)
        seconds = self.measure(now)
        said = []
        lasting = () if is_over else (name_period(period), name_effect(period))
        for name in (*TwoLeaders, NO_QUORUM, LEADERLESS):
            if seconds[name] and name not in lasting:
                said.append(f"{name.capitalize()} for {format_time(seconds[name])}.")
        if not seconds[TwoLeaders.SPLIT_BRAIN]:
            said += self.describe_conflicts()

        leaders = list_current(period)
        if len(leaders) != 1 or period.lacks_quorum:
            return " ".join(said)
        (leader,) = leaders
        if not any(seconds[name] for name in OUTAGES):
            said.append(f"{leader} leads.")
        elif messages is None:
            said.append(f"{leader} leads now.")
        else:
            said.append(f"{pluralize(messages, 'message')} to elect {leader}.")
        return " ".join(said)

    def describe_conflicts(self) -> Iterator[str]:
        """Describe each term that a second node has won. That is split brain without an overlap."""
        ids = self.history.scenario.ids
        for conflict in self.conflicts:
            if conflict.time >= self.since:
                winners = [str(ids[it.position]) for it in (conflict.earlier, conflict.later)]
                term, _ = conflict.later.key
                yield f"Split brain: {join_names(winners)} have both won term {term}."
