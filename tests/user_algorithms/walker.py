# Messages: exactly 2(n-1) Walk for each initiator whose token returns, and n - 1 Crown.
# Each initiator's token walks the graph depth first. A node drops a token if it has seen a higher one.
from election_bench import Announcement, Message, Model, Node


class Walk(Message, frozen=True):
    path: list[int]
    visited: list[int]


class Crown(Announcement, frozen=True):
    leader: int


class Branch:
    """This node's part of the tree that a token spans."""

    def __init__(self, root):
        self.root = root
        self.children = []


class Walker(Node):
    model = Model("any", "asynchronous", "reliable", "none", knows=("neighbours",))
    messages = (Walk, Crown)

    def init(self):
        self.branch = None

    def on_start(self):
        if self.branch is None:
            self.on_walk(None, Walk([], [self.id]))

    def on_walk(self, port, msg):
        root = msg.visited[0]
        if self.branch is None or root > self.branch.root:
            self.branch = Branch(root)
        if root < self.branch.root:
            return
        child = next((other for other in self.ports if other not in msg.visited), None)
        if child is not None:
            self.branch.children.append(child)
            self.send(child, Walk([*msg.path, self.id], [*msg.visited, child]))
        elif msg.path:
            parent = msg.path.pop()  # each receiver has its own copy of a message
            self.send(parent, msg)
        else:
            self.on_crown(None, Crown(self.id))

    def on_crown(self, port, msg):
        self.elect(msg.leader)
        for child in self.branch.children:
            self.send(child, msg)
