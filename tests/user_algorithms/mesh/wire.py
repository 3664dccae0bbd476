"""The messages of the mesh."""

from election_bench import Message


class Lowest(Message, frozen=True):
    round: int
    id: int
