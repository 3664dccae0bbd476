"""Detect clocks and unseeded randomness, with which one seed could give two results."""

import datetime
import os
import random
import secrets
import socket
import sys
import time
import uuid
import warnings
from typing import Any

from algorithms.model import Node
from bench.errors import UnrepeatableWarning
from bench.trial.guards.reachable_values import list_reachable

REAL_TIME_CLOCKS: set[Any] = {
    time.time,
    time.time_ns,
    time.monotonic,
    time.monotonic_ns,
    time.perf_counter,
    time.perf_counter_ns,
    datetime.datetime.now,
    datetime.datetime.utcnow,
    datetime.datetime.today,
    datetime.date.today,
}
CLOCKS = REAL_TIME_CLOCKS | {time.process_time, time.process_time_ns}
RANDOM_SOURCES: set[Any] = {
    os.urandom,
    uuid.uuid1,
    uuid.uuid4,
    random.SystemRandom,
    secrets.choice,
    secrets.randbelow,
    secrets.randbits,
    secrets.token_bytes,
    secrets.token_hex,
}
# They differ between processes or machines
IDENTITIES: set[Any] = {os.getpid, os.getppid, socket.gethostname, uuid.getnode}


def is_hashable_function(value: Any) -> bool:
    """Return whether a value can be called, and looked up in a set of functions."""
    try:
        hash(value)  # its type does not tell: a frozen dataclass may hold a list
    except TypeError:
        return False
    return callable(value)


def seeded_alternative(value: Any, name: str) -> str | None:
    """Suggest a seeded replacement for a value, or return None if it needs none."""
    if not is_hashable_function(value):
        return None
    if name.endswith("()"):
        return "draw from self.rng" if value in list_unseeded() else None
    if value in CLOCKS:
        return "read the node's clock, self.now"
    if value in IDENTITIES:
        return "tell nodes apart by self.id"
    return "draw from self.rng" if value in RANDOM_SOURCES else None


def list_unseeded() -> set[Any]:
    """List the RNG constructors that are unseeded when called without arguments."""
    unseeded: set[Any] = {random.Random}
    numpy = sys.modules.get("numpy.random")
    if numpy is not None:
        unseeded |= {numpy.default_rng, numpy.RandomState}
    return unseeded


def is_rng(value: Any) -> bool:
    """Return whether a value is a random number generator of Python or numpy."""
    if isinstance(value, random.Random):
        return True
    return type(value).__module__.startswith("numpy.random") and hasattr(value, "random")


def check_determinism(node_class: type[Node]) -> list[Any]:
    """Warn if a user's class or one of its helpers reads a clock or uses unseeded randomness.

    Return the RNGs that its nodes share, such as the one behind `random.random`.
    """
    rngs: list[Any] = []
    for value, name, place in list_reachable(node_class):
        rngs += filter(is_rng, (value, getattr(value, "__self__", None)))
        hint = seeded_alternative(value, name)
        if hint:
            what = f"{name} may give other results with the same seed"
            warnings.warn(f"{place}: {what}; {hint}", UnrepeatableWarning, 2)
    return list({id(one): one for one in rngs}.values())
