"""The gate compares each trial with the baseline's of the same seed, and an update lets no rise creep in."""

import json
from random import Random

import pytest

from bench.errors import BadInputError
from bench.regress.baseline import read_baseline
from bench.regress.case_result import Status
from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.paired_comparison import Z_THRESHOLD, Direction, Pair, Pairs, z_score
from bench.regress.sampled.samples import Measure, summarize
from bench.regress.sampled_checks import compare_samples, compare_together
from tests.helpers.gate import BASELINE, SmallGate
from tests.helpers.gate_results import judge_comparison

BID = "self.send(NEXT, Token(self.id))"
CASE = "mine.py:LCR under none n=5"


def pair(before, now, first_seed=0):
    return Pairs(
        Measure.MESSAGES, [Pair(first_seed + it, *both) for it, both in enumerate(zip(before, now, strict=True))]
    )


def judge(*cases, faults=()):
    """Return the status of each case, which is given as the messages of its trials before and now."""
    comparisons = {}
    for number, sides in enumerate(cases):
        case = SampledCase("ring", 6, faults[number] if faults else "none", seed=100 * number)
        before, now = (summarize(case, [{"Ask": it, "failed": 0} for it in side]) for side in sides)
        comparisons[case] = compare_samples(case, before, now, limit=5)
    return [judge_comparison("ring", it).status for it in compare_together(comparisons).values()]


def draw(rng, factor=1.0):
    """Return 30 counts with a long tail, as from split votes."""
    return [round(factor * 100 * (1 + rng.expovariate(1.5))) for _ in range(30)]


def test_z_is_the_sum_of_the_relative_differences_over_their_norm():
    assert z_score([pair([10] * 25, [11] * 25)], Direction.RISE) == pytest.approx(5)
    assert z_score([pair([10] * 25, [11] * 25)], Direction.FALL) == pytest.approx(-5)
    assert z_score([pair([10] * 25, [11] * 9 + [10] * 16)], Direction.RISE) == pytest.approx(3)


def test_trials_that_share_a_seed_count_once():
    shared, own = ([pair([10] * 9, [11] * 9, step * case) for case in range(4)] for step in (0, 9))
    assert [z_score(it, Direction.RISE) for it in (shared, own)] == pytest.approx([3, 6])


def test_a_small_rise_of_each_trial_is_found_however_widely_they_vary():
    before = draw(Random(1))
    assert judge((before, [it + 1 for it in before])) == [Status.WORSE]
    assert judge((before, [it - 1 for it in before])) == [Status.BETTER]


@pytest.mark.parametrize("seed", range(5))
@pytest.mark.parametrize(("factor", "statuses"), [(1, {Status.UNCHANGED}), (1.1, {Status.UNCHANGED, Status.WORSE})])
def test_with_other_random_numbers_all_cases_together_show_a_rise(seed, factor, statuses):
    rng = Random(seed)
    assert set(judge(*((draw(rng), draw(rng, factor)) for _ in range(60)))) == statuses


def test_a_storm_in_a_few_trials_is_found_by_the_mean():
    rng = Random(1)
    cases = [
        pair(draw(rng), [it * (9 if rng.random() < 0.03 else 0.97) for it in draw(rng)], 30 * it) for it in range(60)
    ]
    assert z_score(cases, Direction.RISE) > Z_THRESHOLD


def test_many_small_rises_may_pay_for_a_few_large_savings():
    assert judge(([10] * 27 + [90] * 3, [11] * 30)) == [Status.UNCHANGED]


def test_a_large_saving_in_one_case_hides_no_rise_in_the_others():
    before = draw(Random(1))
    risen = before, [it + (place < 9) for place, it in enumerate(before)]
    saving = before, [it // 2 for it in before]
    assert judge(risen, risen, risen, saving) == [Status.WORSE] * 3 + [Status.BETTER]


def test_a_saving_under_one_fault_hides_no_rise_under_the_others():
    before = draw(Random(1))
    risen, fallen = ((before, [it + step * (place < 9) for place, it in enumerate(before)]) for step in (1, -1))
    faults = ["leader-crash"] * 3 + ["none", "winner-crash", "loss:0.1"]
    assert judge(*[fallen] * 3, *[risen] * 3, faults=faults) == [Status.BETTER] * 3 + [Status.WORSE] * 3


def test_a_case_that_never_varied_is_exact_unless_the_random_numbers_have_shifted():
    once = [10] * 20, [10] * 19 + [11]
    before = draw(Random(1))
    assert judge(once, (before, before)) == [Status.WORSE, Status.UNCHANGED]
    assert judge(once, (before, before[::-1])) == [Status.UNCHANGED] * 2


# -- the baseline ----------------------------------------------------------------------------------------------------


@pytest.fixture
def regress(tmp_path, monkeypatch, capsys, shared_trials):
    regress = SmallGate(tmp_path, monkeypatch, capsys, ["under none n=5"])
    regress(update=True)
    return regress


def test_equal_totals_are_stored_once(tmp_path, monkeypatch, capsys):
    SmallGate(tmp_path, monkeypatch, capsys, ["under none n=5", "under none with ids=ascending n=7"])(update=True)
    stored = json.loads(BASELINE.read_text())
    constant = stored["mine.py:LCR under none with ids=ascending n=7"]
    assert (constant["trials"], constant["totals"]) == (20, {"messages": 20, "payload bytes": 40})
    assert [type(it) for it in stored[CASE]["totals"]["messages"]] == [int] * 30

    stored[CASE]["totals"]["messages"].pop()
    BASELINE.write_text(json.dumps(stored))
    with pytest.raises(BadInputError, match="29 totals of messages for 30 `trials`"):
        read_baseline(BASELINE)


def test_small_rises_add_up_although_each_is_followed_by_an_update(regress):
    def add(rate):
        return BID, f"{BID}; self.rng.random() < {rate} and self.send(NEXT, Token(0))"

    before = BASELINE.read_text()
    code, said = regress(*add(0.06), update=True)
    assert (code, BASELINE.read_text(), "kept the stored trials of 1 case" in said) == (0, before, True)
    codes = [regress(*add(0.06 * step), update=True)[0] for step in range(2, 6)]
    assert (codes[-1], BASELINE.read_text()) == (1, before)
    assert "add: --update --because" in regress(*add(0.3))[1]

    assert regress(*add(0.06), update=True, because="a probe")[0] == 0
    assert read_baseline(BASELINE).entries["mine.py:LCR rose because"].startswith("a probe (worst: under none n=5: ")
    regress(*add(0.3), update=True, because="more probes")
    assert "1 better" in regress()[1]
    regress(update=True)
    assert regress(*add(0.3))[0] == 1, "the better trials were stored"


SOMETIMES = f"{BID}; self.rng.random() < RATE and self.send(NEXT, Token(0))"
DRAWS_FIRST = (BID, f"self.rng.random(); {BID}")
ASKS_FOR_UPDATE = "some trials rose and others fell, which hides small rises until you run --update"


def test_an_update_pairs_the_trials_again_after_the_random_numbers_have_shifted(regress):
    usual, risen = ((BID, SOMETIMES.replace("RATE", rate)) for rate in ("0.4", "0.65"))
    regress(*usual, update=True, because="a probe")
    assert regress(*risen)[0] == 1

    code, said = regress(*usual, *DRAWS_FIRST)
    assert (code, said.splitlines()[-1]) == (0, f"PASS: 1 case: 1 unchanged; {ASKS_FOR_UPDATE}")
    assert regress(*risen, *DRAWS_FIRST)[0] == 0, "that rise is too small for trials that are not paired"

    assert regress(*usual, *DRAWS_FIRST, update=True)[1].endswith("1 case: 1 changed\n")
    assert regress(*usual, *DRAWS_FIRST)[1].endswith("PASS: 1 case: 1 unchanged\n")
    assert regress(*risen, *DRAWS_FIRST)[0] == 1


@pytest.mark.parametrize("rename", [("LCR", "Ring"), ("Token", "Bid", "on_token", "on_bid")], ids=["class", "message"])
def test_the_last_line_asks_for_an_update_after_a_rename(regress, rename):
    assert regress(*rename)[1].endswith("1 unchanged; the baseline has the old names until you run --update\n")
    assert regress(BID, f"{BID}; {BID}", *rename)[1].endswith("FAIL: 1 case: 1 worse\n")
    regress(*rename, update=True)
    assert regress(*rename)[1].endswith("PASS: 1 case: 1 unchanged\n")


def test_one_storm_is_worse_and_an_update_stores_its_real_count(regress):
    storm = BID, f"{BID}; self.rng.random() < 0.03 and [self.send(NEXT, Token(0)) for _ in range(900)]"
    code, said = regress(*storm)
    assert (code, f"WORSE {CASE}: stopped after " in said) == (1, True)
    assert " messages (mostly Token), " in said
    assert regress(*storm, update=True, because="so")[0] == 0
    assert max(read_baseline(BASELINE).entries[CASE].totals["messages"]) > 900
    assert regress(*storm)[0] == 0
