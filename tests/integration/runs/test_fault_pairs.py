"""No option or fault is dropped in silence: in each pair, both change the trial, or the pair is refused."""

from itertools import permutations

from tests.helpers.nightly import parametrize
from tests.helpers.option_pairs import TARGETS, is_dropped


@parametrize("name", ["simulate"], nightly=TARGETS)
def test_pairs_of_options(name: str) -> None:
    target = TARGETS[name]
    dropped = [
        (option, other)
        for option, other in permutations(target.values, 2)
        if is_dropped(target, option, target.values[option], {other: target.values[other][0]})
    ]
    assert dropped == []


# The faults that options replace or extend, and one that they do not touch
REPRESENTATIVE = ("none", "loss", "delay", "partition")
SAMPLE = [("simulate", form) for form in TARGETS["simulate"].forms if form.startswith(REPRESENTATIVE)]

CASES = [(name, form) for name, target in TARGETS.items() for form in target.forms]


@parametrize(("name", "form"), SAMPLE, nightly=CASES)
def test_a_fault_with_each_option_and_each_fault(name: str, form: str) -> None:
    target = TARGETS[name]
    faults = (form.format(1), form.format(2))
    dropped = []
    for option, values in [*target.values.items(), ("latency", ("lan", "five-regions"))]:
        if is_dropped(target, "faults", faults, {option: values[0]}):
            dropped.append(("faults", option))
        if is_dropped(target, option, values, {"faults": faults[0]}):
            dropped.append((option, "faults"))
    for other in target.forms:
        joined = (f"{faults[0]}+{other.format(3)}", f"{faults[1]}+{other.format(3)}")
        if is_dropped(target, "faults", joined, {}):
            dropped.append(("faults", other))
    assert dropped == []
