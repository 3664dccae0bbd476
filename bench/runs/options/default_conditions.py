"""Give a grid of algorithms each condition that neither the flags nor the profile set."""

from collections.abc import Mapping, Sequence
from typing import Any

from bench.runs.engine_registry import DEFAULT_ENGINE, get_engine
from bench.runs.options.profiles import (
    FIRST_ELECTION_HEARTBEATS,
    GIVES_WAY,
    MEASURED_VALUES,
    Table,
    read_profile,
)
from bench.runs.parse_options import parse_assignments, parse_engine, parse_options, split_words
from bench.runs.plan.parameter_sweep import DETECTOR, names_detector

PIPES_PROFILE = "pipes"

DEFAULT_CONDITIONS: Table = {
    "latency": "20ms",
    "delta": "50ms",  # fixed, because every heartbeat period and timeout is a multiple of it
    "detector": "heartbeat:probe=all",  # a heartbeat every δ, and a suspicion after 5δ of silence
    "clock": "virtual",  # each node is timed as if it had its own machine
    MEASURED_VALUES: True,  # such as Raft's PreVote
    FIRST_ELECTION_HEARTBEATS: False,  # there is nothing to detect
}


def read_pipes_conditions() -> Table:
    """Return the conditions of the profile `pipes`."""
    pipes = read_profile(PIPES_PROFILE)
    return {name: pipes[name] for name in DEFAULT_CONDITIONS}


def asks_for_projection(options: Mapping[str, Any]) -> bool:
    return parse_options({"project": options.get("project", False)})["project"]


def split_defaults(profile: Table, flags: Mapping[str, Any], usual: Table) -> tuple[Table, Table]:
    """Return the default conditions of a run, and its profile without them.

    They are the `usual` ones, unless the profile declares its own as defaults with `gives_way`.
    """
    if asks_for_projection(profile | dict(flags)):
        return read_pipes_conditions(), profile  # a projection starts from bare pipes
    if not profile.get(GIVES_WAY):
        return usual, profile
    own = {name: value for name, value in profile.items() if name in usual}
    return usual | own, {name: value for name, value in profile.items() if name not in own}


def adapt_defaults(defaults: Table, table: Table, tables: Sequence[Table]) -> Table:
    """Return the default conditions for one of the `tables` of a run."""
    adapted = dict(defaults)
    if get_engine(parse_engine(table.get("engine", DEFAULT_ENGINE))).spans_hosts:
        adapted["latency"] = ""  # a real network has its own delay
    if names_detector(parse_assignments(table.get("param", ()))):
        adapted["detector"] = DETECTOR  # without a kind of its own
    if sets_detector(table):
        sharing = [it for it in tables if it.get("detector") == table.get("detector")]
        if all(split_words(it.get("faults", ())) == ["none"] for it in sharing):
            adapted[FIRST_ELECTION_HEARTBEATS] = True  # no other trial could use that detector
    return adapted


def sets_detector(table: Table) -> bool:
    """Return whether a grid names its failure detector, or a parameter of that."""
    owners = (it.owner for it in parse_assignments(table.get("param", ())))
    return "detector" in table or DETECTOR in owners
