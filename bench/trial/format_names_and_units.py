"""Format the names of algorithms and faults, counts and durations for reports."""

import math
import re
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence

from algorithms import ALGORITHMS
from bench.trial.faults.spec import read_fault
from bench.trial.faults.wording import NOUNS, describe_fault
from bench.trial.labels import unique_labels
from bench.trial.network.latency import seconds


class EngineLabels(dict[str, str]):
    """The phrase that says where each engine's trials ran."""

    def __missing__(self, engine: str) -> str:
        return f"on {engine}"


ENGINE_LABELS = EngineLabels(
    processes="on real processes",
    hosts="across hosts",
    systems="a real system",
    simulate="in simulation",
    explore="one of all possible executions",
)
BASELINE_FAULTS = ("none", "leader-crash")  # under which every algorithm is compared
PATTERN_NAMES = {
    r"none:for=[\w.]+": "idle cluster",
    r"observe:for=[\w.]+": "idle cluster watched",
    r"leader-crash": "leader crash",
    r"winner-crash": "winner crashes",
    r"cascade:(\d+)": r"\1 cascading crashes",
    r"crash-recover:after=[\w.]+": "crash and recovery",
    r"delay:(\d+)ms\+leader-crash": r"crash at \1 ms delay",
    r"leader-crash\+delay:(\d+)ms": r"crash at \1 ms delay",
    r"rolling-update:every=([\d.]+)(\w+)": r"rolling update every \1 \2",
}
SYSTEM_FAULT_NAMES = {  # by the fault without its duration
    "power-loss": "power loss",
    "leader-leave": "graceful shutdown",
    "service-crash": "backend crash",
    "service-pause": "backend pause",
    "service-cut": "backend partition",
    "service-split": "leader isolated with its server",
    "lost-answer": "lost reply",
    "leader-crash+service-crash": "leader and backend crash",
    "rolling-update": "rolling update",
    "clock:all,ahead=1h": "all clocks jump ahead",
    "clock:leader,back=1h": "leader’s clock jumps back",
    "starve:0.05": "5% CPU quota",
}
# Shown instead of a time if most trials of a cell did not end with one leader
FAILS = "fails"
NOT_TESTED = "not tested"  # of split brain, if a fault had no effect
MIN_DISPLAYED_TIME_S = 0.0005  # a shorter time is shown as 0 ms


# -- names ---------------------------------------------------------------------------------------


MAX_NAMED = 5  # in a sentence


def algorithm_label(name: str) -> str:
    """Return the display name of an algorithm.

    An algorithm outside the catalogue gets its command-line name, without the module or directory.
    """
    if name in ALGORITHMS:
        usual = name[0].upper() + name[1:].replace("_", " ")
        return ALGORITHMS[name].label or usual
    separator = ":" if ":" in name else "/"
    return name.rpartition(separator)[2]


def disambiguating_files(
    names: Sequence[str], own_labels: Mapping[str, str] = {}
) -> dict[str, str]:
    """Map each algorithm to the file that distinguishes it from others with the same label.

    The value is an empty string if the label is unique.
    """
    labels = [own_labels.get(name) or algorithm_label(name) for name in names]
    files = unique_labels(names)
    namesakes = dict.fromkeys(names, "")
    for name, label in zip(names, labels, strict=True):
        if labels.count(label) > 1 and name not in ALGORITHMS:
            file, _, _ = files[name].rpartition(":")
            namesakes[name] = file or files[name]
    return namesakes


def capitalize(text: str) -> str:
    """Put the first letter in upper case, and leave the others as they are."""
    return text[:1].upper() + text[1:]


def capitalize_title(title: str) -> str:
    """Capitalize a title, unless it begins with a fault as the command line spells it."""
    return title if re.match(r"\w+[-:+]", title) else capitalize(title)


def join_names(names: Iterable[str], word: str = "and") -> str:
    """Join names as in a sentence: `a, b and c`."""
    *others, last = names
    if not others:
        return last
    return f"{', '.join(others)} {word} {last}"


def name_some(names: Sequence[str]) -> str:
    """Join the first few names, and count the others; no names give an empty string."""
    if len(names) <= MAX_NAMED:
        return join_names(names) if names else ""
    return join_names([*names[: MAX_NAMED - 1], f"{len(names) - MAX_NAMED + 1} more"])


def spell_number(number: int) -> str:
    """Return a small number as a word, and any other in digits."""
    words = ("no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine", "ten")
    return words[number] if number < len(words) else f"{number:,}"


def fault_label(fault: str) -> str:
    """Return a fault as the command line spells it, or `first election` for `none`."""
    return "first election" if fault == "none" else fault


def pattern_name(fault: str) -> str:
    """Return the words for a common fault, without its duration; any other keeps its label."""
    for pattern, words in PATTERN_NAMES.items():
        if found := re.fullmatch(pattern, fault):
            return found.expand(words)
    if found := re.fullmatch(r"(leader-crash\+)?loss:(\d*\.?\d+)", read_fault(fault).key):
        return f"{'crash' if found[1] else 'first election'}, {100 * float(found[2]):g}% loss"
    return fault_label(fault)


def fault_title(fault: str) -> str:
    """Return faults in words, as in `leader paused for 600 ms`; uncommon ones keep their label."""
    kind, length = split_duration(fault)
    if name := SYSTEM_FAULT_NAMES.get(kind):
        spaced = re.sub(r"(?<=\d)(?=[a-zµ])", " ", length)
        return f"{name} for {spaced}" if length else name
    words = pattern_name(fault)
    if words == fault:
        return _describe_timeline(fault)
    duration = re.search(r"(for|after)=([\d.]+)(\w+)$", fault)
    if duration is None:
        return words
    return " ".join((words, *duration.groups()))


def _describe_timeline(fault: str) -> str:
    """Return the words for each fault of a trial if it uses the grammar, or else its text."""
    parts = fault.split("+")
    names = [part.partition(":")[0] for part in parts]
    adds_up = any(names.count(name) > 1 for name in NOUNS)
    if not adds_up and not re.search(r"(^|\+)(crash|pause|cut|partition):|[:,](on|at|for)=", fault):
        return fault
    titles = [fault_title(it) if _is_named(it) else describe_fault(it) for it in parts]
    return " + ".join(filter(None, titles)) if all(titles) else fault


def _is_named(fault: str) -> bool:
    return any(re.fullmatch(pattern, fault) for pattern in PATTERN_NAMES)


def split_duration(fault: str) -> tuple[str, str]:
    """Split a fault into the rest and its duration, which is an empty string if absent."""
    found = re.fullmatch(r"(.*?)(?:[:,]for=([\w.]+))?", fault)
    assert found is not None
    return found[1], found[2] or ""


def link_delay(fault: str) -> float:
    """Return the delay in seconds that a fault adds to every hop.

    Returns NaN if the fault does anything else, or if the delay varies between hops.
    """
    name, _, text = fault.partition(":")
    if fault == "none":
        return 0.0
    if name != "delay":
        return math.nan
    try:
        return seconds(text)
    except ValueError:  # it is random
        return math.nan


# -- numbers -------------------------------------------------------------------------------------


def format_count(value: float) -> str:
    """Format a count as an integer, or else with one decimal; NaN becomes an em dash."""
    if math.isnan(value):
        return "—"
    is_whole = abs(value - round(value)) < 0.05
    return f"{value:,.0f}" if is_whole else f"{value:,.1f}"


def format_value(value: float) -> str:
    """Format with three significant digits and at most three decimals; NaN is an em dash."""
    if math.isnan(value):
        return "—"
    if math.isinf(value):
        return "∞"
    decimals = 0
    if value:
        rounded = float(f"{abs(value):.3g}")  # 9.999 becomes 10.0
        decimals = 2 - math.floor(math.log10(rounded))
    return f"{value:,.{min(max(decimals, 0), 3)}f}"


def format_availability(fraction: float, scale: int = 100, decimals: int = 0) -> str:
    """Format a fraction times `scale`, with more decimals where it would otherwise look perfect."""
    while round(scale * fraction, decimals) >= scale > scale * fraction:
        decimals += 1
    return f"{scale * fraction:.{decimals}f}"


def format_ms(seconds: float) -> str:
    """Format a duration in seconds as milliseconds, without the unit."""
    return format_value(seconds * 1e3)


def format_whole_ms(seconds: float) -> str:
    """Format a duration in seconds as whole milliseconds, without the unit."""
    if not math.isfinite(seconds):
        return format_ms(seconds)
    return "<1" if 0 < seconds < 0.001 else f"{1e3 * seconds:,.0f}"


def format_span(low: float, high: float, write: Callable[[float], str] = format_ms) -> str:
    """Format an interval, by default seconds as ms; return an empty string for zero width."""
    if math.isnan(low) or write(low) == write(high):
        return ""
    return f"{write(low)}–{write(high)}"


def format_setting(seconds: float) -> str:
    """Format a time that users may type back, in ms without the unit, and without rounding it."""
    return f"{1e3 * seconds:.12g}"


def format_range(values: Iterable[float], write: Callable[[float], str] = format_value) -> str:
    """Format the lowest and the highest value as `a to b`, or as one if they read the same."""
    known = sorted(value for value in values if not math.isnan(value)) or [math.nan]
    return " to ".join(dict.fromkeys([write(known[0]), write(known[-1])]))


def format_trial_counts(counts: Collection[int]) -> str:
    """Format how many trials some cells have: `1 trial`, `20 trials` or `5 to 20 trials`."""
    noun = "trial" if set(counts) == {1} else "trials"
    return f"{format_range(counts, format_count)} {noun}"


def format_time(seconds: float) -> str:
    """Format seconds with a unit: `5.62 ms`, `348 ms`, `2.85 s`; NaN becomes an em dash."""
    if math.isnan(seconds):
        return "—"
    if seconds >= 0.9995:  # it would be written as 1,000 ms
        return f"{format_value(max(seconds, 1.0))} s"
    return f"{format_ms(seconds)} ms"
