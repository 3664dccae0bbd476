"""List the planted exceptions of `tests.helpers.nodes`, with their lines."""

import inspect

from tests.helpers import nodes


def line_of(node_class: type, words: str) -> int:
    lines, first = inspect.getsourcelines(node_class)
    return first + next(i for i, line in enumerate(lines) if words in line)


PLANTED = [
    (nodes.Raises, "raised RuntimeError: planted at Ping from node", 'RuntimeError("planted")'),
    (nodes.RaisesAtBirth, "raised RuntimeError: stillborn at its birth", 'RuntimeError("stillborn")'),
    (nodes.RaisesLate, "raised RuntimeError: planted at the timer 'alarm'", 'RuntimeError("planted")'),
    (nodes.SendsBeyond, "sent over port 7, which it does not have, at on_start", ""),
    (nodes.SendsBack, "sent over port 1, which it does not have, at Ping from node", ""),
    (nodes.SendsUndeclared, "sent Beat, which is none of its messages, at on_start", ""),
]
