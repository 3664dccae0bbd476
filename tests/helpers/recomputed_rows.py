"""Recompute a row from its event log, with code that shares nothing with the suite."""

import gzip
import json
from typing import Any

ONE_PAUSE = "pause:leader,for=400ms"
STRIKES = ("crash", "pause")
DECISIONS = ("elect", "epoch")  # after which a node may follow another leader, or in another term
Event = dict[str, Any]


def recompute(data: bytes) -> dict[str, float]:
    """The figures of one trial: who leads at each moment, when the last node agrees, and what was sent."""
    first, *lines = gzip.decompress(data).splitlines()
    head = json.loads(first)
    events = [dict(zip(head["fields"], json.loads(line), strict=True)) for line in lines]
    put_in_order(events, head["began"])
    nobody, several = time_leaders(head, events)
    # A false suspicion before the strike starts an election, too, and its messages count
    counted_from = head["counted_from"]
    sent = [event["text"].partition("(")[0] for event in events if is_counted(event, "send", counted_from)]
    return {
        "leaderless_s": nobody / 1e9,
        "overlap_s": several / 1e9,
        "latency_s": (find_agreement(events) - find_begin(events, head["began"])) / 1e9,
        "messages": sum(head["classes"][kind] != "detector" for kind in sent),
    }


def is_counted(event: Event, what: str, began: int) -> bool:
    """Whether it is such an event of the election that the figures are about, not of an earlier one."""
    return event["what"] == what and event["time"] >= began


def put_in_order(events: list[Event], began: int) -> None:
    """Sort the events by when they really happened, and note that time as `at`."""
    for event in events:
        event["at"] = event["time"] + event["work"]
    # The figures begin with the first strike
    first = next((event for event in events if event["what"] in STRIKES), None)
    if first:
        first["at"] = began
    events.sort(key=lambda event: event["at"])


def time_leaders(head: dict[str, Any], events: list[Event]) -> tuple[float, float]:
    """For how long nobody led, and for how long several did: those that run and follow themselves."""
    ids = head["scenario"]["ids"]
    running = set(range(len(ids))) - {*head["scenario"]["dead"]}
    follows = dict[int, int]()
    nobody = several = 0
    before = head["began"]
    for event in events:
        node, now = event["node"], event["at"]
        if now > before:
            leaders = sum(follows.get(one) == ids[one] for one in running)
            if leaders == 0:
                nobody += now - before
            elif leaders > 1:
                several += now - before
            before = now
        if event["what"] in DECISIONS:
            follows[node] = event["leader"]
        elif event["what"] in STRIKES:
            running.discard(node)
        elif event["what"] == "resume":
            running.add(node)
    return nobody, several


def find_agreement(events: list[Event]) -> float:
    """When the last node that did not crash changed its mind for the last time."""
    minds = dict[int, tuple[int, int]]()
    since = dict[int, float]()
    for event in events:
        node = event["node"]
        mind = event["leader"], event["term"]
        if event["what"] in DECISIONS and minds.get(node) != mind:
            minds[node] = mind
            since[node] = event["at"]
    crashed = {event["node"] for event in events if event["what"] == "crash"}
    return max(time for node, time in since.items() if node not in crashed)


def find_begin(events: list[Event], began: int) -> float:
    """When a node first had a reason to elect: its start, or that it suspected another one after the last strike."""
    strikes = [place for place, event in enumerate(events) if event["what"] in STRIKES]
    if not strikes:
        return next(event["at"] for event in events if is_counted(event, "start", began))
    later = events[strikes[-1] + 1 :]
    return next(event["at"] for event in later if is_counted(event, "suspect", began))
