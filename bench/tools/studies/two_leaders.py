"""Compare how often real processes and the simulator have two leaders, under each fault of the catalogue.

    python -m bench.tools.studies.two_leaders

It rewrites its table in bench/docs/studies/accuracy.md, which has the cells in which only one engine had two leaders.
"""

import sys
from tempfile import TemporaryDirectory

import pandas as pd

from bench import api
from bench.tools.docs.formatting import format_table, rewrite_section
from bench.trial.format_names_and_units import algorithm_label
from tests import ROOT

PAGE = ROOT / "bench/docs/studies/accuracy.md"
NODES = 5
TRIALS = 30
PARTITIONS = ("leader-alone", "majority", "minority", "halves", "bridge", "one-way")
CUTS = ("leader-f1", "quorum-loss", "constrained", "chained", "howard-abraham-1", "howard-abraham-2")
FAULTS = (
    *("none", "leader-crash", "winner-crash", "cascade:2", "crash-at:any,nth=2,after", "strike:crash,at=50ms"),
    *("crash:rank=1,within=60ms", "crash:random=2,within=60ms", "crash:leader/f1/f2"),
    *("crash:f1,for=700ms", "crash:all,for=500ms", "crash-recover:after=30ms", "crash-recover:after=700ms"),
    *("rolling:every=200ms", "churn:rate=5,for=1s", "false-suspicion"),
    *("pause:leader,for=700ms", "pause:all,for=700ms", "random-pauses:length=400ms,every=1s,for=1s"),
    *(f"partition:{name},for=1s" for name in PARTITIONS),
    *(f"cut:{name},for=1s" for name in CUTS),
    *("loss:0.5,on=leader,for=1s", "delay:400ms,on=leader,for=1s"),
    *(f"leader-crash+{it}" for it in ("loss:0.05", "delay:10ms", "duplicate:0.2", "reorder:0.2")),
    *(f"leader-crash+{it}" for it in ("write:10ms", "drift:0.2", "slow:node=0,factor=200")),
)


def count_two_leaders(engine: str) -> pd.Series:
    """Return how many trials had two leaders at once, by fault and algorithm."""
    counts = {}
    for fault in FAULTS:  # each in a run of its own, since a delay lengthens the δ of its whole run
        print(f"{engine}: {fault}", file=sys.stderr)
        with TemporaryDirectory() as folder:
            trials = api.run(engine=engine, nodes=NODES, faults=fault, trials=TRIALS, out=f"{folder}/run").trials
        counts[fault] = (trials["overlap_s"] > 0).groupby(trials["algorithm"], sort=False, observed=True).sum()
    return pd.concat(counts)


def main() -> None:
    real, simulated = map(count_two_leaders, ("processes", "simulate"))
    in_both = (real > 0) & (simulated > 0)
    in_neither = (real == 0) & (simulated == 0)
    rows = []
    for fault, algorithm in real.index[~in_both & ~in_neither]:
        rows.append([f"`{fault}`", algorithm_label(algorithm), real[fault, algorithm], simulated[fault, algorithm]])
    summary = (
        f"Of {len(real)} cells, {in_both.sum()} had two leaders on both engines, and {in_neither.sum()} on neither."
    )
    table = format_table(["fault", "algorithm", "real trials with two leaders", "simulated ones"], rows)
    text = f"{summary} These had them on only one:\n\n{table}\n" if rows else f"{summary}\n"
    print(text)
    rewrite_section(PAGE, "two-leaders", text)


if __name__ == "__main__":
    main()
