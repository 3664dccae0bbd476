"""What a node of the ring remembers."""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass, field
from enum import Enum, auto


class Role(Enum):
    ASLEEP = auto()
    ACTIVE = auto()
    RELAY = auto()


@dataclass(slots=True)
class State:
    alias: int
    role: Role = Role.ASLEEP
    heard: deque[int] = field(default_factory=deque)
