"""What a node does at the same time is told in one line."""

from bench.trace.narration import format_step
from bench.trial.events import Event


def test_what_happens_twice_at_the_same_time_is_told_once() -> None:
    elects = Event(0, 0, "elect", leader=1, term=1), "elects 1 in election 1"
    sends = [(Event(0, 0, "send", target), f"sends Lead() to {target}") for target in (2, 3)]
    assert format_step([elects, elects, *sends]) == "elects 1 in election 1; sends Lead() to 2, 3"
