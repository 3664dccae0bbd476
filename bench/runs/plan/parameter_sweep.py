"""Expand `--param raft.timeout=50ms,100ms` into one grid for each combination of values."""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from itertools import product
from math import prod

import bench.services as services
from algorithms.model import Parameter, switch
from bench.engines.base.interface import Settings
from bench.engines.base.options import Assignment, Options, check_owner, name_owners
from bench.errors import BadInputError, reading
from bench.runs.parse_options import split_words
from bench.runs.plan.value_sweep import MAX_COMBINATIONS, expand_ranges
from bench.trial.algorithm_names import canonical_name
from bench.trial.failure_detector import DIRECT, Detector, parse_detector, read_detector_parameters
from bench.trial.parameter_units import (
    TRUTH_WORDS,
    accepts,
    durations,
    normalize_value,
    spell_truth,
)
from bench.trial.scenario import find_algorithm

DETECTOR = "heartbeat"  # the owner of the failure detector's parameters
DETECTOR_SWITCHES = {DIRECT: switch("whether heartbeats go to all nodes")}

Combination = tuple[Assignment, ...]  # one value for each parameter


def expand_sweeps(options: Options, are_algorithms: bool) -> Iterator[Options]:
    """Yield the options of each grid, in which every parameter has one value.

    An algorithm runs once for each combination of its own values. Those of the detector become a
    list of detectors. Unless the names `are_algorithms`, they are real systems.
    """
    names = {canonical_name(name): name for name in options["algorithms"]}.values()
    given: dict[str, list[Assignment]] = {name: [] for name in (*names, DETECTOR)}
    for assignment in name_owners(options.get("param", ()), names):
        check_owner(assignment, given)
        given[assignment.owner].append(assignment)
    of_detector = given.pop(DETECTOR)
    if of_detector and not (are_algorithms and any(map(_uses_detector, given))):
        reason = f"{next(iter(given))} has its own heartbeats; set its own parameters"
        raise BadInputError(
            f"--param: {of_detector[0]} is for the heartbeat detector, but {reason}"
        )

    combinations = {}
    for name, assignments in given.items():
        declared = find_algorithm(name).parameters if are_algorithms else _declared_by_system(name)
        combinations[name] = _combine(assignments, declared)
    if of_detector:
        detectors = _sweep_detectors(
            options.get("detector", (DETECTOR,)), _combine(of_detector, DETECTOR_SWITCHES)
        )
        options = {**options, "detector": detectors}
    for place in range(max(map(len, combinations.values()))):
        swept = {name: own[place] for name, own in combinations.items() if place < len(own)}
        yield {**options, "algorithms": tuple(swept), "param": sum(swept.values(), ())}


def has_values(settings: Settings, assignments: Iterable[Assignment]) -> bool:
    """Return whether a run has exactly the values of these assignments for their parameters."""
    asked = defaultdict[tuple[str, str], set[str]](set)
    for assignment in name_owners(assignments, settings.names):
        for (one,) in _combine([assignment], _declared_by_system(assignment.owner)):
            asked[canonical_name(one.owner), one.name].add(_normalize(one.text))
    stored = defaultdict[tuple[str, str], set[str]](set)
    for grid in settings.grids:
        timing = read_detector_parameters(grid.detector.partition(":")[2])
        for owner, texts in (grid.parameters | {DETECTOR: timing}).items():
            for name, text in texts.items():
                stored[canonical_name(owner), name].update(map(_normalize, split_words(text)))
    return all(stored[parameter] == values for parameter, values in asked.items())


def _normalize(text: str) -> str:
    """Return one text for all spellings of a value, without loading its algorithm."""
    return next((it for it, words in TRUTH_WORDS.items() if text in words), normalize_value(text))


def names_detector(assignments: Iterable[Assignment]) -> bool:
    """Return whether `--param` chooses a kind of heartbeat detector, and not only its times."""
    return any(it.owner == DETECTOR and it.name in ("probe", DIRECT) for it in assignments)


def _uses_detector(algorithm: str) -> bool:
    return find_algorithm(algorithm).model.pulse is None


def list_combinations(
    assignments: Iterable[Assignment], declared: Mapping[str, Parameter]
) -> list[dict[str, str]]:
    """List the values of one algorithm's parameters in each of its grids."""
    return [{it.name: it.text for it in one} for one in _combine(assignments, declared)]


def _combine(
    assignments: Iterable[Assignment], declared: Mapping[str, Parameter]
) -> list[Combination]:
    """Return all combinations of the values of one owner. Equal values count once."""
    values: dict[str, dict[str, Assignment]] = {}
    for owner, name, text in assignments:
        # A user's parameter may itself take a list
        is_one = name in declared and accepts(declared[name], text)
        with reading("--param"):
            words = [text] if is_one else expand_ranges(split_words(text))
        for word in words:
            spelled = spell_truth(declared.get(name), word)
            one = _in_own_unit(Assignment(owner, name, spelled), declared)
            values.setdefault(name, {}).setdefault(normalize_value(one.text), one)
    count = prod(map(len, values.values()))
    if count > MAX_COMBINATIONS:
        limit = f"a run has room for {MAX_COMBINATIONS:,}"
        raise BadInputError(f"--param: {count:,} combinations of values are too many; {limit}")
    return list(product(*(each.values() for each in values.values())))


def _declared_by_system(name: str) -> Mapping[str, Parameter]:
    """Return the parameters of a built-in real system; none for any other name."""
    adapter = services.get_adapter(name)
    return adapter.parameters if adapter else {}


def _in_own_unit(assignment: Assignment, declared: Mapping[str, Parameter]) -> Assignment:
    """Convert a duration to the unit of its parameter, if that has one."""
    _, name, text = assignment
    duration = durations(declared, {name: text}).get(name)
    if duration is None or not (unit_s := declared[name].unit_s):
        return assignment
    return assignment._replace(text=f"{duration / unit_s:.12g}")


def _sweep_detectors(given: tuple[str, ...], timings: list[Combination]) -> tuple[str, ...]:
    """Return the list of `--detector`, with each heartbeat detector once for each timing."""
    if given == (Detector.PERFECT,):
        reason = f"{timings[0][0]} is for the heartbeat detector; leave out --detector perfect"
        raise BadInputError(f"--param: {reason}")
    detectors = []
    for detector in given:
        if detector == Detector.PERFECT:
            detectors.append(detector)
        else:
            detectors += [_format_detector(detector, timing) for timing in timings]
    return tuple(detectors)


def _format_detector(detector: str, timing: Combination) -> str:
    """Return a heartbeat detector with the period and the timeout of `--param`."""
    _, _, own = detector.partition(":")
    words = [own, *(f"{name}={text}" for _, name, text in timing)]
    text = f"{DETECTOR}:{','.join(filter(None, words))}"
    with reading("--param"):
        parse_detector(text, 1.0)
    return text
