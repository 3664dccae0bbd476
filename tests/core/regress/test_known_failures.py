"""A known failure excuses the cases that are like one that had it, and no others."""

import pytest
from msgspec.structs import replace

from bench.regress import failure_record
from bench.regress.baseline import read_baseline, write_baseline
from tests.helpers.gate import BASELINE, SmallGate

# A node forgets its timer if HANGS holds
SHOUT = """
from election_bench import Message, Model, Node, choice

class Bid(Message, frozen=True):
    id: int

class Shout(Node):
    mode = choice("plain", "lazy", meaning="an experiment")
    model = Model("complete", "synchronous", "reliable", "none", start="all", max_id=8)
    messages = (Bid,)

    def init(self):
        self.best = self.id
        for _ in range(DRAWS):
            self.rng.random()

    def on_start(self):
        self.broadcast(Bid(self.id))
        lazy, survivors, chance = self.mode == "lazy", len(self.ports) + 1, self.rng.random()
        if not (self.id == 2 and (HANGS)):
            self.set_timer("decide", 3)

    def on_bid(self, port, msg):
        self.best = max(self.best, msg.id)

    def on_timeout(self, name):
        self.elect(self.best)
"""
CRASH = "under leader-crash n=5"
CASES = ["under none n=3", "under none n=5", CRASH, "[mode=lazy] under none n=5", f"[mode=lazy] {CRASH}"]
IN_LAZY_MODE = "lazy and chance < 0.2"
IN_FAILOVER = "survivors == 4 and chance < 0.2"
AMONG_THREE = "survivors == 3 and chance < 0.2"


@pytest.fixture
def make_gate(tmp_path, monkeypatch, capsys, shared_trials):
    def make_gate(*cases, searched_trials=20):
        monkeypatch.setattr(failure_record, "SEARCHED_TRIALS", searched_trials)
        gate = SmallGate(tmp_path, monkeypatch, capsys, cases)

        def regress(*hangs, draws=0, **options):
            return gate("HANGS", " or ".join(hangs), "DRAWS", str(draws), source=SHOUT, **options)

        return regress

    return make_gate


def read_scopes():
    return read_baseline(BASELINE).entries["mine.py:Shout is"].known_in


@pytest.mark.parametrize("known", [IN_LAZY_MODE, IN_FAILOVER], ids=["other parameters", "under a fault"])
def test_a_known_deadlock_excuses_no_other_kind_of_case(make_gate, known):
    regress = make_gate("under none n=3", CRASH, "[mode=lazy] under none n=5")
    assert regress(known, update=True, because="it hangs")[0] == 0
    assert regress(known)[0] == 0
    code, said = regress(known, AMONG_THREE)
    assert (code, "FAIL mine.py:Shout under none n=3: deadlock" in said) == (1, True)
    assert "trials (known only in other cases)" in said
    assert regress(known, AMONG_THREE, update=True)[0] == 1
    assert regress(known, AMONG_THREE, update=True, because="there, too")[0] == 0
    assert regress(known, AMONG_THREE)[0] == 0


def test_a_node_that_is_down_from_the_start_is_a_fault(make_gate):
    regress = make_gate("under none n=3", "under none with dead=1 n=7")
    assert regress("survivors == 6 and chance < 0.3", update=True, because="it hangs")[0] == 0
    assert read_scopes() == {"deadlock": ("under a fault",)}


def test_a_failure_of_the_first_election_is_also_excused_under_a_fault(make_gate):
    regress = make_gate("under none n=3", CRASH)
    regress(AMONG_THREE, update=True, because="it hangs")
    assert read_scopes() == {"deadlock": ("without a fault",)}
    assert regress(AMONG_THREE, "survivors == 4 and chance < 0.05")[0] == 0


def test_an_update_forgets_where_a_failure_is_repaired(make_gate):
    regress = make_gate(*CASES)
    regress(IN_LAZY_MODE, AMONG_THREE, update=True, because="it hangs")
    assert regress(IN_LAZY_MODE, update=True)[0] == 0
    assert regress(IN_LAZY_MODE, AMONG_THREE)[0] == 1


def test_an_update_keeps_a_scope_in_which_other_random_numbers_only_hide_the_failure(make_gate):
    regress = make_gate(*CASES, searched_trials=0)  # as if all of them missed it
    hangs = (IN_LAZY_MODE, "survivors == 3 and chance < 0.03")
    first = next(it for it in range(20) if "under none n=3: deadlock" in regress(*hangs, draws=it, update=True)[1])
    regress(*hangs, draws=first, update=True, because="it hangs")
    for draws in (*range(first + 1, first + 5), first):
        assert regress(*hangs, draws=draws, update=True)[0] == 0
        assert "without a fault" in read_scopes()["deadlock"]


def test_a_merge_keeps_the_failures_that_either_branch_has_recorded(make_gate):
    regress = make_gate("under none n=3", "[mode=lazy] under none n=5")
    sides = []
    for known in (IN_LAZY_MODE, AMONG_THREE):
        BASELINE.unlink(missing_ok=True)
        regress(known, update=True, because="it hangs")
        sides.append(BASELINE.read_text())
    BASELINE.write_text("<<<<<<< HEAD\n{}=======\n{}>>>>>>> other\n".format(*sides))
    assert regress(IN_LAZY_MODE, AMONG_THREE, update=True)[0] == 0


def test_other_random_numbers_pass_with_a_hang_in_one_of_fifty_failovers(make_gate):
    regress = make_gate(CRASH, "[mode=lazy] under leader-crash n=7", searched_trials=failure_record.SEARCHED_TRIALS)
    rare = "survivors in (4, 6) and chance < 0.02"
    first = next(it for it in range(20) if "1 broken" in regress(rare, draws=it, update=True)[1])
    regress(rare, draws=first, update=True, because="it rarely hangs")
    both = {"deadlock": ("[mode=lazy] under a fault", "under a fault")}
    assert read_scopes() == both, "although only one of the two cases had it"
    for draws in range(first + 1, first + 7):
        assert regress(rare, draws=draws, update=True)[0] == 0
        assert read_scopes() == both


def test_a_record_without_scopes_fails_no_code_that_its_release_passed(make_gate):
    regress = make_gate(*CASES)
    regress(IN_LAZY_MODE, update=True, because="it hangs")
    entries = read_baseline(BASELINE).entries
    as_in_0_9 = entries | {"mine.py:Shout is": replace(entries["mine.py:Shout is"], known_in={})}
    write_baseline(BASELINE, as_in_0_9)

    code, said = regress(IN_LAZY_MODE, AMONG_THREE)
    assert (code, "warning mine.py:Shout under none n=3: deadlock" in said) == (0, True)
    assert regress(IN_LAZY_MODE, AMONG_THREE, update=True)[0] == 1
    assert "warning" not in regress(IN_LAZY_MODE)[1]
    assert regress(IN_LAZY_MODE, update=True)[0] == 0
    assert read_baseline(BASELINE).entries == entries
