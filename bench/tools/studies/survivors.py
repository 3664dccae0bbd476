"""Survivors: random crashes and recoveries on bad links, then calm; afterwards all live nodes must agree on one leader.

    python -m bench.tools.studies.survivors                  every algorithm that declares crashes, and re-election: minutes
    python -m bench.tools.studies.survivors paxos            one of them
    python -m bench.tools.studies.survivors paxos --seed 7   one trial

In every other trial only one survivor acts on a crash at first. Until the last crash or recovery messages overtake one
another, and if the algorithm is declared for lossy channels they are also lost and doubled. The first command writes
`results/studies/survivors.md`.
"""

import random
from functools import partial
from importlib import import_module
from pathlib import Path
from statistics import median

import click
import msgspec

from algorithms import ALGORITHMS
from bench._support.host.worker_pool import map_in_order
from bench._support.text_tables import as_markdown, make_table
from bench.engines.simulate.simulation import Simulation
from bench.trial.faults.parser import parse_joined
from bench.trial.faults.plan import Crash, Injection, LinkFaults, NodeAt, Plan, Recover
from bench.trial.measure_row import make_row
from bench.trial.scenario import Scenario, find_algorithm

FILE = Path("results/studies/survivors.md")
TRIALS = {name: 10_000 for name, algorithm in ALGORITHMS.items() if algorithm.model.failures != "none"}
TRIALS |= {"chang_roberts": 100_000}  # which `algorithms/reelection.py` runs again after each crash
DELTA = 0.001  # seconds
COLUMNS = (
    "algorithm",
    "seeds",
    "failed trials",
    "crashes and recoveries (median)",
    "messages overtaken",
    "messages lost",
    "messages duplicated",
)
PAGE = """# Survivors of random crashes

After random crashes and recoveries on bad links, do all live nodes agree on one leader?
They did in {agreed:,} of {trials:,} simulated trials.

```text
make study NAME=survivors
```

{table}

A trial has up to six nodes, and two to eight crashes and recoveries. Until the last of these, the
links reorder messages. If the algorithm's model allows lossy channels, they also lose 10% and
duplicate 10%. The last three columns add up those messages over all trials.

A trial fails unless it ends with one leader that all live nodes follow, and without a violation.
Each seed is one trial: `make study NAME=survivors ARGS='paxos --seed 7'` repeats one.
"""


class Storm(Scenario, frozen=True):
    """A trial with two to eight crashes and recoveries, a tenth of delta to thirty delta apart."""

    @property
    def plan(self) -> Plan:
        rng, spares = random.Random(f"{self.seed}/storm"), find_algorithm(self.algorithm).model.spares(self.n)
        strikes, at, up, down = list[Injection](), 0.0, list(range(self.n)), list[int]()
        for _ in range(rng.randint(2, 8)):
            at += DELTA * 10 ** rng.uniform(-1, 1.5)
            crashes = not down or (len(down) < spares and rng.random() < 0.5)
            here, there = (up, down) if crashes else (down, up)
            there.append(here.pop(rng.randrange(len(here))))
            target = NodeAt(there[-1])
            strikes.append(Injection("storm", Crash(target) if crashes else Recover(target), at))
        return msgspec.structs.replace(super().plan, injections=tuple(strikes), settled=rng.random() < 0.5)


class Survival(Simulation):
    """A simulation whose links are good again once the last strike is over."""

    def wait(self, until: int | None, for_quiet: bool) -> str:
        if until is None and self.fault_model is not None:
            self.fault_model.link_faults = LinkFaults()
        return super().wait(until, for_quiet)


class Survivors(msgspec.Struct):
    """The outcome of a trial: an error, if there is one, the number of strikes, and what happened to its messages."""

    seed: int
    wrong: str
    strikes: int
    overtaken: int
    lost: int
    doubled: int


def survive(algorithm: str, seed: int) -> Survivors:
    """Run the trial of an algorithm with that seed."""
    rng, model = random.Random(f"{seed}/scenario"), find_algorithm(algorithm).model
    scenario = Storm(
        algorithm=algorithm,
        ids=tuple(rng.sample(range(1, 100), rng.randint(3 if model.failures == "minority" else 2, 6))),
        seed=seed,
        initiators=("all", "one")[seed % 2],
        delta=DELTA,
        horizon=20,
        faults=parse_joined("reorder:0.5" + "+loss:0.1+duplicate:0.1" * (model.channels == "lossy")),
    )
    simulation = Survival(scenario)
    execution = simulation.run()
    row, _ = make_row(execution, scenario, "", 0, 0, "simulate")
    kept = row.verdict == "elected" and row.within_model and row.faults_fired == row.faults_planned
    told = f"{row.verdict}, {row.violations} violations {row.error}; {row.fault_log}"
    wrong = "" if kept and not row.is_broken else told
    strikes = sum(fired.what != "rate" for fired in execution.fired)
    return Survivors(seed, wrong, strikes, simulation.fault_model.overtaken, row.dropped, row.duplicated)


@click.command()
@click.argument("algorithms", nargs=-1, type=click.Choice(list(TRIALS)))
@click.option("--seed", type=int, help="One trial alone.")
def main(algorithms: tuple[str, ...], seed: int | None) -> None:
    """Count the trials after which the survivors do not agree."""
    if seed is not None:
        for algorithm in algorithms:
            click.echo(f"{algorithm}: {survive(algorithm, seed)}")
        return
    lines = []
    failed = 0
    for algorithm in algorithms or TRIALS:
        outcomes = list(map_in_order(partial(survive, algorithm), range(TRIALS[algorithm])))
        wrong = [outcome for outcome in outcomes if outcome.wrong]
        failed += len(wrong)
        for outcome in wrong[:5]:
            click.echo(f"{algorithm}, seed {outcome.seed}: {outcome.wrong}", err=True)
        strikes = median(outcome.strikes for outcome in outcomes)
        counts = (
            f"{sum(getattr(outcome, what) for outcome in outcomes):,}" for what in ("overtaken", "lost", "doubled")
        )
        lines.append([algorithm, f"0 to {len(outcomes) - 1:,}", str(len(wrong)), f"{strikes:g}", *counts])
        click.echo(" | ".join(lines[-1]))
    if not algorithms:
        trials = sum(TRIALS.values())
        table = as_markdown(make_table(COLUMNS, lines))
        FILE.write_text(PAGE.format(agreed=trials - failed, trials=trials, table=table))
    raise SystemExit(failed > 0)


if __name__ == "__main__":
    import_module("bench.tools.studies.survivors").main()  # workers know its functions by this name alone
