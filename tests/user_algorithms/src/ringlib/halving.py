# Messages: 2n in each of at most log2(n) phases, n in the last one, and n to announce.
# An active node hears the aliases of the two active nodes before it, and takes over the nearer one
# if that is the highest of the three. Otherwise it only relays from then on.
from __future__ import annotations

import election_bench as eb

from ringlib.state import Role, State


class Alias(eb.Message, frozen=True):
    value: int


class Done(eb.Announcement, frozen=True):
    leader: int


class Halving(eb.Node):
    model = eb.Model("unidirectional ring", "asynchronous", "reliable FIFO", "none")
    messages = (Alias, Done)

    def init(self) -> None:
        self.state = State(alias=self.id)

    def on_start(self) -> None:
        if self.state.role is Role.ASLEEP:
            self.state.role = Role.ACTIVE
            self.send(eb.NEXT, Alias(self.id))

    def on_alias(self, port: eb.Port, msg: Alias) -> None:
        self.on_start()
        match self.state:
            case State(role=Role.RELAY):
                self.send(eb.NEXT, msg)
            case State(heard=heard) if heard:
                self.end_phase(heard.popleft(), msg.value)
            case State(alias=msg.value):
                self.elect(self.id)
                self.send(eb.NEXT, Done(self.id))
            case _:
                self.state.heard.append(msg.value)
                self.send(eb.NEXT, msg)

    def end_phase(self, near: int, far: int) -> None:
        if near > max(far, self.state.alias):
            self.state.alias = near
            self.send(eb.NEXT, Alias(near))
        else:
            self.state.role = Role.RELAY

    def on_done(self, port: eb.Port, msg: Done) -> None:
        if msg.leader != self.id:
            self.elect(msg.leader)
            self.send(eb.NEXT, msg)
