# Messages: at most n - 1 Request, and exactly n - 1 Appoint.
# Nodes form a tree in the order of their hashes. A request climbs to the root, which leads.
import hashlib
from functools import cached_property

from election_bench import Announcement, Message, Model, Node, choice, number


class Request(Message, frozen=True):
    pass


class Appoint(Announcement, frozen=True):
    leader: int


class HashTree(Node):
    label = "Hash tree"
    model = Model("complete", "asynchronous", "reliable", "none", knows=("neighbours",))
    messages = (Request, Appoint)
    fanout = number(2, 1, "children of a node")
    digest = choice("sha256", "blake2b", meaning="the hash function")

    def init(self):
        self.asked = False

    @cached_property
    def order(self):
        return sorted([self.id, *self.ports], key=self.weight)

    def weight(self, member):
        return hashlib.new(self.digest, f"node-{member}".encode()).digest()

    def parent_of(self, member):
        index = self.order.index(member)
        return self.order[(index - 1) // int(self.fanout)] if index else None

    def on_start(self):
        if self.asked:
            return
        self.asked = True
        parent = self.parent_of(self.id)
        if parent is None:
            self.on_appoint(None, Appoint(self.id))
        else:
            self.send(parent, Request())

    def on_request(self, port, msg):
        self.on_start()

    def on_appoint(self, port, msg):
        self.asked = True
        self.elect(msg.leader)
        for member in self.ports:
            if self.parent_of(member) == self.id:
                self.send(member, msg)
