"""The gate counts what a cluster with heartbeats sends under a stable leader, and tells a change from noise."""

import re

import pytest
from msgspec.structs import replace

from bench.regress import exact_checks, gate
from bench.regress.baseline import read_baseline, write_baseline
from bench.regress.exact_checks import check_heartbeats, check_idle
from bench.regress.idle_trials import IdleCounts
from tests.helpers.gate import BASELINE, SmallGate

SOURCE = """
from election_bench import Announcement, Model, Node, Periodic, Pulse

class Chosen(Announcement, frozen=True):
    term: int

class Beat(Periodic, frozen=True):
    pass

class Mine(Node):
    model = Model("complete", "partially synchronous", "reliable", "crash", knows=("neighbours",), start="all",
                  pulse=Pulse(period=lambda _: 1, timeout=lambda _: 10))
    messages = (Chosen, Beat)

    def on_start(self):
        self.beats = 0
        if self.id > max(self.ports):
            self.set_timer("stand", 5)

    def on_timeout(self, name):
        if name == "stand":
            self.elect(self.id, self.term + 1)
            self.term += 1
            self.broadcast(Chosen(self.term))
            "tenure"
        self.beats += 1
        self.broadcast(Beat())
        self.set_timer("beat", 1)

    def on_chosen(self, port, msg):
        self.elect(port, msg.term)

    def on_beat(self, port, msg):
        pass
"""
IDLE = "mine.py:Mine idle n=3"
TEN_PERIODS = "mine.py:Mine heartbeats n=4"
ROTATES = ('"tenure"', 'self.set_timer("stand", 150)')
ROTATES_AT_RANDOM = ('"tenure"', 'self.set_timer("stand", 20 + self.rng.expovariate(1 / 130))')
JITTERS = ('"beat", 1)', '"beat", self.rng.uniform(0.5, 1.5))')
WAITS = ('"stand", 5)', '"stand", 120)')


def redraw(times):
    return "self.beats = 0", f"self.beats = 0; [self.rng.random() for _ in range({times})]"


def add_late(statement):
    return "self.beats += 1", f"self.beats += 1\n        if self.beats > 300: {statement}"


@pytest.fixture
def regress(tmp_path, monkeypatch, capsys, shared_trials):
    small = SmallGate(tmp_path, monkeypatch, capsys, ["under none n=2"])
    monkeypatch.setattr(exact_checks, "BOUND_SIZES", ())
    monkeypatch.setattr(exact_checks, "FORMULA_SIZES", (4,))
    monkeypatch.setattr(gate, "check_cases", lambda it: [(m, None) for m in (*check_heartbeats(it), *check_idle(it))])
    return lambda *edits, **options: small(*edits, source=SOURCE, **options)


def test_a_rotation_fails_until_it_is_accepted(regress):
    regress(update=True)
    assert read_baseline(BASELINE).entries[IDLE] == IdleCounts(messages=0, heartbeats=2002, elections=0)
    code, said = regress(*ROTATES)
    held = "an idle cluster held 6 elections (none before) in 1,000 heartbeat periods without a fault"
    assert (code, f"WORSE {IDLE}: {held}: 0 -> 12 messages beside the heartbeats" in said) == (1, True)
    assert regress(*ROTATES, update=True, because="leaders take turns")[0] == 0
    assert regress(*ROTATES)[0] == 0
    assert regress(*ROTATES, "150", "120")[0] == 1
    code, said = regress()
    assert (code, f"moved {IDLE}: an idle cluster held 0 elections (6 before)" in said) == (0, True)


def test_noise_hides_no_rotation(regress):
    regress(*JITTERS, update=True)
    code, said = regress(*JITTERS, *ROTATES_AT_RANDOM)
    assert (code, f"WORSE {IDLE}: an idle cluster held" in said) == (1, True)


def test_more_heartbeats_late_in_a_term_are_worse(regress):
    regress(*JITTERS, update=True)
    code, said = regress(*JITTERS, *add_late("self.broadcast(Beat())"))
    assert (code, f"WORSE {IDLE}: in 1,000 heartbeat periods without a fault" in said) == (1, True)


def test_a_late_exception_is_broken(regress):
    code, said = regress(*add_late("raise KeyError"), update=True)
    assert (code, f"FAIL {IDLE}: in 1,000 heartbeat periods" in said, "raise KeyError" in said) == (1, True, True)


@pytest.mark.parametrize("base", [JITTERS, (*JITTERS, *ROTATES_AT_RANDOM)], ids=["jitter", "rotation"])
def test_other_random_numbers_are_noise(regress, base):
    regress(*base, update=True)
    for times in (1, 2):
        code, said = regress(*base, *redraw(times))
        assert code == 0, said


def test_removing_the_jitter_is_no_rise(regress):
    regress(*JITTERS, update=True)
    assert read_baseline(BASELINE).entries[TEN_PERIODS] == 27, "by chance, nine heartbeats to three followers"
    assert regress()[0] == 0


def test_a_longer_wait_for_the_first_election_changes_no_count(regress):
    regress(update=True)
    assert "PASS: 3 cases: 3 unchanged" in regress(*WAITS)[1]
    BASELINE.unlink()
    regress(*WAITS, update=True)
    assert read_baseline(BASELINE).entries[TEN_PERIODS] == 30


def test_an_earlier_release_counted_fewer_periods_of_a_late_leader(regress):
    regress(*WAITS, update=True)
    entries = read_baseline(BASELINE).entries | {TEN_PERIODS: 12}
    write_baseline(BASELINE, entries)
    assert regress(*WAITS)[0] == 1
    del entries[IDLE]
    write_baseline(BASELINE, entries | {"mine.py:Mine is": replace(entries["mine.py:Mine is"], added_cases=0)})
    code, said = regress(*WAITS)
    assert (code, "1 not compared" in said) == (0, True)


def test_the_table_shows_the_heartbeats_that_fail_the_idle_case(regress):
    regress(update=True)
    _, said = regress(*add_late("self.broadcast(Beat())"))
    assert re.search(r"idle for 1,000 periods +3 +heartbeats +2,002 +3,\d+ +\+[\d.]+ % +worse", said)


def test_elections_at_random_are_worse_although_some_seeds_have_none(regress):
    regress(update=True)
    code, said = regress(*add_late('self.rng.random() < 1 / 350 and self.set_timer("stand", 0.5)'))
    assert (code, f"WORSE {IDLE}: an idle cluster held" in said) == (1, True)


def test_the_table_shows_idle_elections_that_are_too_rare_to_fail(regress):
    regress(update=True)
    code, said = regress(*add_late('self.rng.random() < 1 / 800 and self.set_timer("stand", 0.5)'))
    assert code == 0
    assert re.search(r"idle for 1,000 periods +3 +0 +[1-9].* within chance", said)


def test_a_first_election_beyond_the_limit_names_it_and_outdates_no_baseline(regress):
    regress(update=True)
    too_late = ('"stand", 5)', '"stand", 900)')
    assert re.search(r"WORSE .* 0% before: an election takes more than .* δ", regress(*too_late)[1])
    regress(*too_late, update=True, because="it waits")
    assert "earlier version" not in regress(*too_late)[1]
