"""Algorithms at the border of their models: what is held against them, and what is not."""

import random

from algorithms.model import Id, Port, number
from tests.faulty_algorithms.broken import Flood, Thankful, Thanks, is_real_process
from tests.user_algorithms.time_slots import TimeSlots


class TightSlots(TimeSlots):
    """Correct, but its slots leave no room for survivors that start again at different times."""

    slot = number(1.5, 1.5, "length of a slot, in delta")


class FailsInPairs(Flood):
    """Wrong among two nodes, which a search of three meets only after a crash."""

    def choose(self) -> Id:
        return self.id if len(self.ports) == 1 else super().choose()


class ScoreWithoutTieBreak(Flood):
    """Wrong if the best scores are equal, which they are for none of the ids that are searched."""

    def choose(self) -> Id:
        return max(self.id, *self.heard, key=lambda identity: identity % 11)


class RareDraw(Flood):
    """Wrong for a range of random numbers between those that are searched."""

    def choose(self) -> Id:
        return self.id if 0.2 < random.random() < 0.25 else super().choose()


class ThanksOnProcesses(Flood):
    """Sends more than it claims, but only on real processes."""

    claims = Flood.claims
    messages = Thankful.messages

    def greet(self) -> None:
        super().greet()
        if is_real_process():
            self.broadcast(Thanks())

    def on_thanks(self, port: Port, msg: Thanks) -> None:
        pass
