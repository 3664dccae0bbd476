"""What `compare` must find and may not claim, in seeded runs of 1 to 30 trials and 1 to 200 cells."""

import re
from dataclasses import replace
from itertools import combinations, product

import numpy as np
import pytest

from bench import api
from bench.report.compare.compare import compare_results
from bench.report.compare.output import describe_changes, judge_comparison
from bench.report.compare.samples import compare_measure
from tests.helpers.nightly import parametrize
from tests.helpers.written_runs import run_of, trials

FAULTS = [f"loss:0.{step:02}" for step in range(1, 13)]
SIZES = range(3, 53)
# Trials of each cell, cells, and design
CASES = [(5, 1, ("processes", "unpaired"))]

DESIGNS = list(product(["simulate", "processes"], ["paired", "unpaired"]))
GRID = [
    *product([1, 2, 5, 12, 30], [1, 2, 12], DESIGNS),
    (8, 40, ("processes", "paired")),
    (1, 200, ("simulate", "unpaired")),
    (5, 200, ("processes", "paired")),
    (30, 200, ("processes", "unpaired")),
]


@pytest.fixture(scope="module")
def make_runs(tmp_path_factory):
    rows = [trials("mine.py:Mine", n=n, fault=fault, faults_planned=0) for n in SIZES for fault in FAULTS]
    template = run_of(tmp_path_factory.mktemp("rates") / "run", *rows)

    def make_runs(count, cells, design, *, messages=1.0, time=1.0, faults=4, seed=1):
        """Two runs. In the second, `messages` and `time` are factors for all cells, or for each."""
        engine, pairing = design
        rng = np.random.default_rng([seed, count, cells])
        chosen = template.trials[template.trials["fault_spec"].isin(FAULTS[:faults])].head(cells)
        rows = chosen.loc[chosen.index.repeat(count)].reset_index(drop=True)
        rep = np.tile(np.arange(count), cells)
        rounds = rep * min(6, count) // count
        rows = rows.assign(trial=rows.index, rep=rep, round=rounds, engine=engine)
        if engine == "simulate":
            rows = rows.assign(wall_s=np.nan, round=np.nan)

        runs = []
        for side, (more, longer) in enumerate([(1.0, 1.0), (messages, time)]):
            if side == 0 or pairing == "unpaired":
                seeds = 1000 * rows["n"] + 100 * side + rep
                luck = rng.normal(0, 0.08, (SIZES.stop, count))[rows["n"], rep] + rng.normal(0, 0.04, len(rows))
            noise = drift = 0
            if engine == "processes":
                noise = rng.normal(0, 0.04, len(rows))
                drift = rng.normal(0, 0.1, 6)[rounds]
            sent = np.round(20 * rows["n"] * np.exp(luck + noise) * np.broadcast_to(more, cells).repeat(count))
            latency = np.exp(luck + noise + drift) * np.broadcast_to(longer, cells).repeat(count)
            own = rows.assign(seed=seeds, messages=sent, latency_s=latency, message_delays=np.nan)
            kinds = own[["trial"]].assign(kind="Bid", count=sent, bytes=5 * sent, **{"class": "election"})
            runs.append(replace(template, trials=own, kinds=kinds))
        return runs

    return make_runs


def judge(runs) -> str:
    return judge_comparison(compare_results(*runs)).format_line()


def only_first(factor: float, cells: int) -> list[float]:
    return [factor] + [1.0] * (cells - 1)


def list_factors(factor: float, cells: int) -> list[list[float]]:
    """Return the factors of the cells if only the first one changes, and if all do."""
    first, every = only_first(factor, cells), [factor] * cells
    return [first] if first == every else [first, every]


@parametrize(("count", "cells", "design"), CASES, nightly=GRID, ids=str)
def test_doubled_messages_never_pass_and_fail_with_the_advised_trials(make_runs, count, cells, design) -> None:
    for factors in list_factors(2.0, cells):
        verdict = judge(make_runs(count, cells, design, messages=factors))
        if advice := re.fullmatch(r"INCONCLUSIVE: .* --trials (\d+)", verdict):
            assert int(advice[1]) > count
            verdict = judge(make_runs(int(advice[1]), cells, design, messages=factors))
        assert verdict.startswith("FAIL"), factors


@parametrize(("count", "cells", "design"), CASES, nightly=GRID, ids=str)
def test_unchanged_code_passes_and_a_tenfold_time_changes_no_exit_code(make_runs, count, cells, design) -> None:
    steady = compare_results(*make_runs(count, cells, design))
    verdict = judge_comparison(steady).format_line()
    if advice := re.fullmatch(r"INCONCLUSIVE: .* --trials (\d+)", verdict):
        verdict = judge(make_runs(int(advice[1]), cells, design))
    assert verdict.startswith("PASS")

    for factors in list_factors(10.0, cells):
        slower = compare_results(*make_runs(count, cells, design, time=factors))
        (line,) = (it for it in describe_changes(slower) if it.startswith("latency"))
        assert re.search("slower|unclear", line)
        assert slower.fails == steady.fails


@parametrize(("engine", "faults"), [("processes", 1)], nightly=[("processes", 12), ("simulate", 1), ("simulate", 12)])
def test_sixty_paired_trials_that_all_got_worse_fail(make_runs, engine, faults) -> None:
    before, _ = make_runs(5, 12, (engine, "paired"), faults=faults)
    rows = before.trials.assign(messages=before.trials["messages"] + 1)
    after = replace(before, trials=rows, kinds=before.kinds.assign(count=rows["messages"]))
    assert re.match(r"FAIL: .* \(pooled over 12 cells\)", judge([before, after]))


@pytest.mark.nightly
def test_cells_that_share_their_seeds_count_once(make_runs) -> None:
    """Twelve faults repeat the same five seeds, of which four need more messages, and one fewer."""
    before, _ = make_runs(5, 12, ("simulate", "paired"), faults=12)
    rows = before.trials.assign(messages=before.trials["messages"] + np.where(before.trials["rep"], 1, -1))
    after = replace(before, trials=rows, kinds=before.kinds.assign(count=rows["messages"]))
    assert judge([before, after]).startswith("INCONCLUSIVE")


@pytest.mark.nightly
def test_a_cell_that_fails_alone_does_not_take_its_pool_along(make_runs) -> None:
    changes = compare_results(*make_runs(20, 2, ("processes", "paired"), messages=[2.0, 1.005])).shown
    assert [(it.cell.fault, it.pooled) for it in changes if it.verdict == "worse"] == [(FAULTS[0], 0)]


@pytest.mark.nightly
def test_other_cells_do_not_outvote_a_simulation_that_always_sends_more(make_runs) -> None:
    verdict = judge(make_runs(5, 12, ("simulate", "paired"), messages=only_first(1.05, 12)))
    assert verdict.startswith("INCONCLUSIVE: no message count could be compared in 1 of 12 cells")


@pytest.mark.nightly
@pytest.mark.parametrize(("grid", "repeats"), [(list(product([1, 5, 12], [12], DESIGNS[1:])), 12), (GRID, 10)])
def test_unchanged_code_fails_at_most_once_in_100(make_runs, grid, repeats) -> None:
    failed = []
    for case, seed in product(grid, range(repeats)):
        changes = compare_measure(*make_runs(*case, seed=seed), "messages", set(), 1)
        failed.append(any(it.verdict == "worse" for it in changes))
    assert sum(failed) <= len(failed) // 100


CUTS = {"algorithms": "ring,paxos", "nodes": 5, "faults": "cut:every", "trials": 1}
LOSSES = {"algorithms": "bully,ring", "nodes": "3,5,8", "faults": ["loss:0.1", "leader-crash+loss:0.1"], "trials": 4}


@pytest.mark.nightly
@pytest.mark.parametrize("grid", [CUTS, LOSSES], ids=["cuts", "losses"])
def test_equal_code_fails_with_none_of_20_pairs_of_seeds(tmp_path, grid) -> None:
    """Whether these elections fail depends on the seed."""
    options = {"profile": "default", "engine": "simulate", **grid}
    runs = [api.run(**options, seed=seed, out=tmp_path / str(seed)) for seed in range(7)]
    comparisons = [compare_results(*pair) for pair in combinations(runs, 2)]
    assert any(it.before != it.after for it in comparisons[0].changes if it.what == "failed elections")
    assert [it for it in map(judge_comparison, comparisons) if it.outcome == "FAIL"] == []
