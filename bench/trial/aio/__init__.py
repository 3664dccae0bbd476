"""Run a program that is written for asyncio, unchanged, as a node.

A user subclasses `AsyncioNode` of `adapter.py`. From that class, `node.py` makes the `Node` that
engines run. Each of its events is a *step*: the program's event loop (`scheduler.py`) runs until
all tasks wait, on a machine of the node's own (`machine.py`). What the program has written to its
transports (`network.py`, `streams.py`) then leaves as messages (`packets.py`). `program.py` joins
these parts.
"""
