"""Let all engines judge random algorithms, and report where they contradict each other.

Exit 1 if they do. Each finding is made smaller, and its algorithm is kept in the folder that is named.
"""

import argparse
import random
import signal
import sys
import time
import warnings
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import mkdtemp

from bench.errors import AlgorithmError, BadInputError
from bench.trial.guards import handler_timeout
from bench.trial.network.latency import seconds
from bench.trial.resolve import find_algorithm
from tests.tools.fuzz_engines.algorithms import Sample, draw_sample
from tests.tools.fuzz_engines.judges import Case, find_contradictions, write_case

# Nodes, crashes and recoveries
SIZES = ((1, 0, 0), (2, 0, 0), (2, 0, 0), (2, 1, 0), (2, 1, 1), (3, 0, 0), (3, 0, 0), (3, 1, 0), (3, 1, 1))
LONGEST = 10.0  # seconds of the processor for one case, which may never return


class TooSlow(BaseException):
    """A case has had its time."""


@contextmanager
def limited_time() -> Iterator[None]:
    """Raise `TooSlow` after a while."""

    def stop(*_: object) -> None:
        raise TooSlow

    signal.signal(signal.SIGVTALRM, stop)
    signal.setitimer(signal.ITIMER_VIRTUAL, LONGEST)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)


def judge(case: Case, seed: int) -> list[str]:
    """The contradictions about a case; none if no engine takes it."""
    try:
        find_algorithm(case.algorithm)
    except ValueError:
        return []  # it cannot be loaded
    try:
        with limited_time():
            return [*find_contradictions(case, seed)]
    except (BadInputError, AlgorithmError, TooSlow):
        return []
    except Exception as error:  # none of these is expected, and the search goes on
        return [f"an engine fails: {error!r}"]


def shrink(sample: Sample, case: Case, seed: int, names: Iterator[int], folder: Path) -> tuple[Sample, Case]:
    """The same finding with fewer changes, if one suffices."""
    for change in sample.changes:
        smaller = sample._replace(changes=tuple(it for it in sample.changes if it != change))
        other = case._replace(algorithm=smaller.write(folder, next(names)))
        if judge(other, seed):
            return shrink(smaller, other, seed, names, folder)
    return sample, case


def main() -> None:
    parser = argparse.ArgumentParser(prog="python -m tests.tools.fuzz_engines", description=__doc__)
    parser.add_argument("algorithms", nargs="*", help="judge these, such as file.py:Class, instead of random ones")
    parser.add_argument("--seed", type=int, default=1, help="the first algorithm; the following have the next numbers")
    parser.add_argument("--for", dest="span", type=seconds, default=60.0, help="how long to look, such as 1m")
    options = parser.parse_args()
    warnings.simplefilter("ignore")
    handler_timeout.LOOKS = 2  # a changed algorithm may well never return
    folder = Path(mkdtemp(prefix="doubt-"))
    if options.algorithms:
        cases = [Case(name, *size) for name in options.algorithms for size in sorted(set(SIZES))]
        found = {case: judge(case, options.seed) for case in cases}
        for case, said in found.items():
            print(*(f"{write_case(case)}\n    {text}" for text in said), sep="\n", end="\n" * bool(said))
        sys.exit(any(found.values()))

    end = time.monotonic() + options.span
    seed, findings = options.seed, Counter[str]()
    names = iter(range(1_000_000))
    while time.monotonic() < end:
        rng = random.Random(seed)
        sample = draw_sample(rng)
        case = Case(sample.write(folder, next(names)), *rng.choice(SIZES))
        if judge(case, seed):
            sample, case = shrink(sample, case, seed, names, folder)
            findings[sample.path.stem] += 1
            print(f"seed {seed}: {sample.describe()}\n  {write_case(case)}", flush=True)
            print(*(f"    {text}" for text in judge(case, seed)), sep="\n", flush=True)
        seed += 1
    print(
        f"{seed - options.seed:,} algorithms, {sum(findings.values())} findings {dict(findings)}; they are in {folder}"
    )
    sys.exit(bool(findings))


if __name__ == "__main__":
    main()
