"""Note which system is being examined, and how many states have been met."""

from collections.abc import Sized
from typing import NamedTuple

from bench._support.progress_clock import note_progress
from bench.trial.network.topology import LINKS
from bench.verify.explorer.enumerate_moves import StateSpace


class StateCount(NamedTuple):
    """A progress note that counts the states when it is printed, so that it is never stale."""

    activity: str
    states: Sized

    def __str__(self) -> str:
        return f"{self.activity}, {len(self.states):,} states so far"


def note_states(system: StateSpace, activity: str, states: Sized) -> None:
    """Let the progress lines say what is done to a system, and count `states` as they grow."""
    note_progress(StateCount(f"{format_heading(system)}: {activity}", states))


def format_heading(system: StateSpace) -> str:
    """Format what was examined: the algorithm, the size, the ids and the properties."""
    properties = system.scenario.node_properties.items()
    values = [f"{name} {'/'.join(f'{it:g}' for it in own)}" for name, own in properties]
    return "  ".join([format_arrangement(system), *values])


def format_arrangement(system: StateSpace) -> str:
    """Format the algorithm, the size and the ids."""
    scenario = system.scenario
    links = f"  links {scenario.topology}" if LINKS.fullmatch(scenario.topology) else ""
    return f"{scenario.algorithm}  n={system.n}{links}  ids {','.join(map(str, system.ids))}"
