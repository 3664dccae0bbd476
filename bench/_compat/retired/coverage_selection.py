"""Keep the functions that once selected the gate's cases by coverage. Now every case is kept."""

import inspect
import sys
from collections import Counter
from collections.abc import Hashable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from statistics import fmean, pstdev
from types import FrameType
from typing import Any, NamedTuple

import msgspec

from algorithms import reelection
from algorithms.model import Node
from bench.regress.oracle.checked_simulation import CheckedSimulator
from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.grid import RECOVERY_FAULTS, list_cases
from bench.regress.sampled.message_attribution import observe_trial
from bench.regress.sampled.unreached_lines import Jump, list_users_files, trace_jumps
from bench.trial.execution_record import COMPLETE
from bench.trial.faults.parser import parse_joined
from bench.trial.scenario import find_algorithm, is_program

PILOT_TRIALS = 8
LARGEST_SIZES = (1023, 257, 65, 33, 17)
MESSAGE_BUDGET = 6000
SEND_METHODS = [Node.send.__code__, Node.pass_on.__code__, Node.broadcast.__code__]


class Pilot(NamedTuple):
    """One trial of a candidate."""

    messages: int
    jumps: Iterable[Hashable]  # between lines
    sends: Counter[Hashable]  # messages by the line that sends them


class Candidate(msgspec.Struct):
    """What the pilot trials of a candidate showed."""

    case: SampledCase
    messages: float  # mean per trial
    coverage: set[Hashable]  # jumps between lines
    sends: dict[Hashable, float]  # by line: trials needed to detect that it sends twice


def choose_sampled_cases(algorithm: str) -> list[SampledCase]:
    return list_cases(algorithm)


def choose_for_sends(tried: Sequence[Candidate]) -> list[Candidate]:
    return [one for one in tried if one.sends]


def choose_for_coverage(tried: Sequence[Candidate], chosen: Iterable[Candidate]) -> list[Candidate]:
    taken = list(chosen)
    return [one for one in tried if one not in taken]


def has_recovery(algorithm: str, fault: str) -> bool:
    return any(one.name in RECOVERY_FAULTS for one in parse_joined(fault))


def select_causes(counts: dict[str, int]) -> dict[str, int]:
    return {name: number for name, number in counts.items() if " after " in name}


def source_files(algorithm: str) -> set[str]:
    """Return the source files of an algorithm and of its re-election wrapper."""
    if is_program(algorithm):
        return set()
    parts = [it for it in find_algorithm(algorithm).__mro__ if issubclass(it, Node)]
    files = {inspect.getsourcefile(part) or "" for part in parts if part is not Node}
    return {reelection.__file__, *list_users_files(algorithm), *files} - {""}


def evaluate_candidate(situation: SampledCase, files: set[str]) -> Candidate | None:
    """Run the pilot trials of a candidate; return None unless all elect a leader."""
    pilots = [it for rep in range(PILOT_TRIALS) if (it := run_pilot(situation, files, rep))]
    if len(pilots) < PILOT_TRIALS:
        return None
    sends = dict[Hashable, float]()
    for place in {place for pilot in pilots for place in pilot.sends}:
        sends[place] = trials_to_detect_doubling([pilot.sends[place] for pilot in pilots])
    jumps = {jump for pilot in pilots for jump in pilot.jumps}
    return Candidate(situation, fmean(pilot.messages for pilot in pilots), jumps, sends)


def run_pilot(situation: SampledCase, files: set[str], rep: int) -> Pilot | None:
    """Run one pilot trial; return None if it fails to elect a leader that it must elect."""
    scenario = situation.scenario(rep)
    with trace_lines(files) as (jumps, sends):
        counts, has_ended = observe_trial(scenario)
    if not has_ended or (counts["failed"] and scenario.node_class.model.election == "explicit"):
        return None
    return Pilot(sum(select_causes(counts).values()), jumps, sends)


def trials_to_detect_doubling(numbers: Sequence[int]) -> float:
    return 20 + 50 * (1 / PILOT_TRIALS + (pstdev(numbers) / fmean(numbers)) ** 2)


def largest_case(algorithm: str, sizes: Sequence[int] = LARGEST_SIZES) -> SampledCase:
    """Return the fault-free case of the first size that fits the message budget."""
    for n in sizes:
        situation = SampledCase(algorithm, n, "none")
        scenario = msgspec.structs.replace(situation.scenario(0), limit=MESSAGE_BUDGET)
        if CheckedSimulator().run(scenario).stop in COMPLETE:
            break
    return situation


@contextmanager
def trace_lines(files: set[str]) -> Iterator[tuple[Counter[Jump], Counter[Hashable]]]:
    """Count which jumps between lines of `files` happen, and how many messages each line sends."""
    sends = Counter[Hashable]()

    def count_send(frame: FrameType, what: str, _: Any) -> None:
        if what == "call" and frame.f_code in SEND_METHODS:
            place, messages = send_site(frame)
            sends[place] += messages

    before = sys.getprofile()
    sys.setprofile(count_send)
    try:
        with trace_jumps(files) as jumps:
            yield jumps, sends
    finally:
        sys.setprofile(before)


def send_site(frame: FrameType) -> tuple[Hashable, int]:
    """Return the calling line and message type of a send, and how many messages it sends."""
    caller = frame.f_back
    assert caller is not None
    kind = type(frame.f_locals["msg"]).__name__
    messages = 1
    if frame.f_code == Node.broadcast.__code__:
        messages = len(frame.f_locals["self"].ports)
    return (caller.f_code.co_filename, caller.f_lineno, kind), messages
