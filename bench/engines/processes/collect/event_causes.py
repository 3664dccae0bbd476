"""Complete the merged events of real processes with the causes that no single node records."""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Iterable, Iterator

from algorithms.model import Position
from bench.trial.events import REACTION_EVENTS, Event
from bench.trial.execution_record import FOREVER, EventKind


class Activity:
    """When one node was handling something, or was paused. Times are in ns."""

    def __init__(self) -> None:
        self.indices = list[int]()  # of the event with which each interval begins
        self.starts = list[int]()
        self.ends = list[int]()  # as far as the log shows: a handler's end is its last effect

    def note(self, index: int, event: Event) -> None:
        if event.is_step or event.what == EventKind.PAUSE:
            self.indices.append(index)
            self.starts.append(event.time)
            self.ends.append(event.time if event.is_step else FOREVER)
        elif self.ends and event.what in (*REACTION_EVENTS, EventKind.RESUME):
            self.ends[-1] = event.effect_time

    def find_step(self, time: int) -> int | None:
        """Return the index of the last event that the node began to handle by this time."""
        place = bisect_right(self.starts, time) - 1
        return self.indices[place] if place >= 0 else None

    def find_arrival(self, sent: int, received: int) -> int:
        """Return from when a message in the node's pipe waited for the node.

        The time that an idle node takes to wake up belongs to the hop.
        """
        place = bisect_left(self.starts, sent)
        if place > 0 and self.ends[place - 1] > sent:
            return sent
        return self.starts[place] if place < len(self.starts) else received


def add_causes(events: Iterable[Event], has_pipes: bool) -> Iterator[Event]:
    """Yield the events, with the step that set each timer and the wait of each message.

    A delayed message has a time at which it is due. One in a pipe is due once it is written. When
    one from another host reached its node is unknown, so its hop includes the wait.
    """
    activities = defaultdict[Position, Activity](Activity)
    sent = dict[tuple[Position, int], int]()
    for index, event in enumerate(events):
        activity = activities[event.node]
        match event.what:
            case EventKind.SEND:
                sent[event.message] = event.effect_time
            case EventKind.RECEIVE if has_pipes and event.late is None and event.message in sent:
                event.late = event.time - activity.find_arrival(sent[event.message], event.time)
            case EventKind.TIMER if event.late is not None and event.duration is not None:
                event.set_by = activity.find_step(event.time - event.late - event.duration)
        activity.note(index, event)
        yield event
