"""Subclasses of Raft and Omega, and edits of them as pairs of old and new text."""

RAFT = """
from election_bench import Raft


class Mine(Raft):
    def init(self):
        super().init()
        self.was_led = False

    def heard_from_leader(self, leader, payload):
        self.was_led = True

    def payload_for_follower(self, follower) -> str:
        return "x"
"""
OMEGA = """
from algorithms.omega.omega import Alive, Omega


class Mine(Omega):
    def init(self):
        super().init()
"""


def add_method(text: str) -> tuple[str, str]:
    return "    def init(self):", f"    def {text}\n\n    def init(self):"


def set_default(line: str) -> tuple[str, str]:
    return "    def init(self):", f"    {line}\n\n    def init(self):"


def add_to_init(line: str) -> tuple[str, str]:
    return "super().init()", f"super().init(); {line}"


# Only a failover changes: it takes twice as long, or it takes longer and splits more votes
HESITATES = add_method("time_until_candidacy(self): return 7 * self.was_led + super().time_until_candidacy()")
ABSTAINS = add_method("wants_candidacy(self): was_led, self.was_led = self.was_led, False; return not was_led")
SPLITS_VOTES = add_method("time_until_candidacy(self): return 5 + (1.5 if self.was_led else 5) * self.rng.random()")
FAILOVER_STORM = add_method(
    "_become_leader(self): super()._become_leader(); [self.send_heartbeats() for _ in range(3 * self.was_led)]"
)
MORE_HEARTBEATS = add_to_init("self.heartbeat = 2")
FEWER_HEARTBEATS = add_to_init("self.heartbeat = 3.3")
LARGER_PAYLOAD = ('"x"', '"x" * 201')
REDRAWS = add_to_init("self.rng.random()")

OMEGA_STORM = add_method("on_timeout(self, name): super().on_timeout(name); name == 'speak' or self.broadcast(Alive())")
OMEGA_FEWER = add_to_init("self.period = 1.5")
