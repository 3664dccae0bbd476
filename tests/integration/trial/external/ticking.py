"""A program that elects as Raft does, and counts ticks as libraries do. Words in its file's name change it.

retries: a leader repeats its announcement until it is answered. chatty: it does so five times, even if it is answered.
slow: its timeouts are twice as long. forgets: it does not save its vote. lease: it claims to be one.
"""

import json
import os
import random
import sys
from typing import Any

NAME = os.path.basename(sys.argv[0])
SHORTEST = 20 if "slow" in NAME else 10
PERIOD = 3
SAFETY = "lease" if "lease" in NAME else "ever"
MODEL = {"topology": "complete", "timing": "partially synchronous", "channels": "lossy", "failures": "minority"}
PULSE = {"period": PERIOD, "timeout": 2 * SHORTEST, "shortest": SHORTEST}
DECLARATION = {
    "protocol": 1,
    "random": True,
    "model": MODEL | {"knows": ["n", "neighbours"], "safety": SAFETY, "pulse": PULSE},
    "messages": {kind: ["term"] for kind in ("Ask", "Vote", "Lead", "Beat", "Ack")},
    "announcements": ["Lead"],
    "periodic": ["Beat", "Ack"],
}


class Server:
    def __init__(self, born: dict[str, Any]) -> None:
        self.id, self.ports, self.rng = born["id"], born["ports"], random.Random(born["seed"])
        self.term = self.vote = self.leader = self.left = self.beats = 0
        self.heard = set[int]()
        self.effects: list[Any] = []

    def wait(self) -> None:
        self.left = self.rng.randrange(SHORTEST, 2 * SHORTEST)

    def enter(self, term: int, vote: int) -> None:
        self.term, self.vote, self.leader, self.heard = term, vote, 0, set()
        self.effects += [["save", [term, 0 if "forgets" in NAME else vote]], ["epoch", term]]
        self.wait()

    def tick(self) -> None:
        self.left -= 1
        if self.left > 0:
            return
        if self.leader != self.id:
            self.enter(self.term + 1, self.id)
            self.effects.append(["broadcast", ["Ask", self.term]])
            return
        self.left = PERIOD
        self.beats += 1
        for port in self.ports:
            repeats = ("retries" in NAME and port not in self.heard) or ("chatty" in NAME and self.beats <= 5)
            self.effects.append(["send", port, ["Lead" if repeats else "Beat", self.term]])

    def receive(self, port: int, kind: str, term: int) -> None:
        if term > self.term:
            self.enter(term, 0)
        if term < self.term:
            return
        if kind == "Ask" and self.vote in (0, port) and not self.leader:
            self.enter(term, port)
            self.effects.append(["send", port, ["Vote", term]])
        elif kind == "Vote" and self.vote == self.id and not self.leader:
            self.heard.add(port)
            if 2 * len(self.heard) >= len(self.ports):
                self.leader, self.heard, self.left, self.beats = self.id, set(), PERIOD, 0
                self.effects += [["elect", self.id, term], ["broadcast", ["Lead", term]]]
        elif kind in ("Lead", "Beat"):
            if self.leader != port:
                self.effects.append(["elect", port, term])
            self.leader = port
            self.wait()
            self.effects.append(["send", port, ["Ack", term]])
        elif kind == "Ack":
            self.heard.add(port)

    def handle(self, event: dict[str, Any]) -> None:
        self.term, self.vote = event.get("record") or (self.term, self.vote)
        if event["event"] == "timeout" or not self.left:
            self.effects.append(["set_timer", "tick", 1])
        if not self.left:
            self.wait()
        if event["event"] == "timeout":
            self.tick()
        elif event["event"] == "message":
            self.receive(event["port"], *event["message"])


if __name__ == "__main__":
    print(json.dumps(DECLARATION), flush=True)
    servers = {}
    for event in map(json.loads, sys.stdin):
        if event["event"] == "init":
            servers[event["node"]] = Server(event)
        server = servers[event["node"]]
        server.effects = []
        if event["event"] != "init":
            server.handle(event)
        print(json.dumps({"effects": server.effects}), flush=True)
