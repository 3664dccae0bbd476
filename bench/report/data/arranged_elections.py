"""Convert the rows of a run to the arrangements that theorems take."""

from typing import NamedTuple

import pandas as pd

from algorithms import ALGORITHMS
from algorithms.model import Arrangement
from bench.trial.execution_record import EventKind
from bench.trial.fault_log import list_targets
from bench.trial.network.topology import make_arrangement
from bench.trial.parameter_units import resolve_units, split_parameters
from bench.trial.resolve import parse_parameters


class ArrangedElection(NamedTuple):
    """What a theorem says something about, as columns of a run; lists are texts."""

    algorithm: str
    parameters: str
    topology: str
    ids: str
    initiators: str
    dead: str
    crashed: str
    seed: int  # 0 if nothing depends on it


def _read_numbers(text: str) -> tuple[int, ...]:
    return tuple(map(int, text.split(","))) if text else ()


def arrange(election: ArrangedElection) -> Arrangement:
    """Convert an election to the arrangement that a theorem takes."""
    node_class = ALGORITHMS[election.algorithm]
    chosen = split_parameters(election.parameters)
    return make_arrangement(
        node_class,
        ids=_read_numbers(election.ids),
        initiators=_read_numbers(election.initiators),
        dead=_read_numbers(election.dead),
        crashed=_read_numbers(election.crashed),
        parameters=parse_parameters(node_class, resolve_units(node_class.parameters, chosen)),
        topology=election.topology,
        seed=election.seed,
    )


def list_elections(trials: pd.DataFrame) -> list[ArrangedElection]:
    """List the election of each trial of a built-in algorithm."""
    crashes = [",".join(map(str, list_targets(it, EventKind.CRASH))) for it in trials["fault_log"]]
    elections = trials.assign(crashed=crashes)[list(ArrangedElection._fields)]
    return [ArrangedElection(*row) for row in elections.itertuples(index=False)]
