"""Measure the speed of the suite against other programs and limits, for `make study NAME=perf`.

python -m bench.tools.studies.perf                   everything, to results/studies/perf.md
python -m bench.tools.studies.perf hop trials        only the named rows, printed

It ends with 1 if a ratio that once held is lost.
"""

import sys
import time
from collections.abc import Callable, Sequence
from functools import partial
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory

from bench import api
from bench._support.host.info import machine
from bench._support.host.other_load import OtherLoad
from bench._support.text_tables import as_markdown, make_table, print_rows
from bench.commands.calibrate import measure_overhead as speed
from bench.commands.calibrate.measure_overhead import (
    FORKS_TITLE,
    RING_SIZE,
    SPEED_COLUMNS,
    START_TITLE,
    MeasurementPair,
    SpeedRow,
    measure_row,
    start_and_forks,
)
from bench.commands.calibrate.reference_programs import compile_c, measure_command, measure_python
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.processes.measure_hop_bound import BURST, HOP_ALGORITHM, make_fault_free_scenario, observe
from bench.engines.simulate.run_trial import Simulate
from bench.oracle.theorem_check import measure_trial
from bench.tools.studies.perf_spin import verify_and_spin
from bench.trial.external.node import load_program
from bench.trial.ids_initiators_seed import shuffle_ids
from bench.trial.scenario import Scenario
from bench.verify.options import VerifyOptions
from bench.verify.timeline_options import make_search

PROGRAMS = Path(__file__).parents[3] / "bench" / "docs" / "programs"
SIMULATOR = (sys.executable, "-m", "bench.tools.studies.simulators")


def logging_on_and_off() -> MeasurementPair:
    """A trial in which all nodes ask all others at once."""
    burst = make_fault_free_scenario(BURST, RING_SIZE)
    with LauncherClient((BURST,)) as on, LauncherClient((BURST,)) as off:
        on.open(RING_SIZE)
        off.open(RING_SIZE, logging=False)
        yield lambda: observe(on, burst).wall, lambda: observe(off, burst).wall


def bare_and_naive_hop() -> MeasurementPair:
    """A hop between processes of Python that only read and write bytes, and between those that pickle objects."""
    yield (
        lambda: measure_python("circulate_bytes", RING_SIZE, 15)[0],
        lambda: measure_python("circulate_naively", RING_SIZE, 15)[0],
    )


def simulations(n: int, other_n: int, other: str = "simulate", own: str = "simulate") -> MeasurementPair:
    """A message of an election in the suite's simulator, beside another size or another function of `simulators`."""

    def run(function: str, n: int) -> float:
        sent, seconds, *_ = measure_command(*SIMULATOR, function, str(n))
        return seconds / sent

    yield partial(run, own, n), partial(run, other, other_n)


def program_and_python(n: int) -> MeasurementPair:
    """A simulated election with random ids, the mean of 1,000: nodes are a program in C, or objects in Python."""
    with TemporaryDirectory() as folder:
        program = str(compile_c(PROGRAMS / f"{HOP_ALGORITHM}.c", Path(folder)))

        def run(algorithm: str) -> float:
            scenarios = [
                Scenario(algorithm=algorithm, ids=shuffle_ids(n, seed), seed=seed, delta=0.001, horizon=120.0)
                for seed in range(1000)
            ]
            load_program(program).program.known.clear()  # as in a new run
            began = time.monotonic()
            for scenario in scenarios:
                Simulate().run(scenario)
            return (time.monotonic() - began) / len(scenarios)

        yield partial(run, program), partial(run, HOP_ALGORITHM)


def search_and_trials(algorithm: str, count: int = 5000) -> MeasurementPair:
    """A timeline of `verify` on all cores, and the same as a trial with its row in this process."""
    search = make_search(VerifyOptions(algorithms=(algorithm,), nodes=(3,)), algorithm, (1, 2, 3))

    def run_trials() -> None:
        for number in range(count):
            scenario = search.draw(number).make_scenario()
            measure_trial(Simulate().run(scenario), scenario, Simulate.name)

    def time_each(work: Callable[[], object]) -> float:
        began = time.monotonic()
        work()
        return (time.monotonic() - began) / count

    yield partial(time_each, partial(search.run, count)), partial(time_each, run_trials)


def memory_and_limit() -> MeasurementPair:
    """The peak memory of a simulation of a million nodes."""
    yield lambda: measure_command(*SIMULATOR, "simulate", "1000000")[2], lambda: 1e9


MESSAGE = "simulator, a message, Chang-Roberts, n = {}"
PROGRAM = "simulator, an election by a program in C, n = {}"
NAIVE = speed.SPEED_ROWS["naive"]
# For a ratio near its goal. On a virtual machine single pairs differ fivefold, so a median of few is unreliable
MANY_PAIRS = 63
ROWS = speed.SPEED_ROWS | {
    "naive": NAIVE._replace(repetitions=MANY_PAIRS, bound=0.666, faster=False),
    "trials": speed.SPEED_ROWS["trials"]._replace(bound=0.333, faster=False),
    "bare hop": SpeedRow(
        "one hop of Python that only reads and writes", NAIVE.against, bare_and_naive_hop, 21, "µs", 0.5
    ),
    "logging": SpeedRow(
        f"logging on, all ask all, n = {RING_SIZE}", "logging off", logging_on_and_off, MANY_PAIRS, "ms", 1.15
    ),
    "start 1000": SpeedRow(START_TITLE.format("1,000"), FORKS_TITLE, partial(start_and_forks, 1000), 5, "s", 1.6),
    "simulator": SpeedRow(
        MESSAGE.format("10,000"), "SimPy", partial(simulations, 10_000, 10_000, "simulate_with_simpy"), 7, "µs", 0.125
    ),
    "faults": SpeedRow(
        "simulator, a message, five Raft nodes with 2% loss",
        "SimPy",
        partial(simulations, 600, 600, "simulate_raft_with_simpy", "simulate_raft"),
        MANY_PAIRS,
        "µs",
        0.666,
    ),
    "million": SpeedRow(
        MESSAGE.format("1,000,000"), "n = 100,000", partial(simulations, 1_000_000, 100_000), 5, "µs", 1.3
    ),
    "program 5": SpeedRow(PROGRAM.format(5), "the same in Python", partial(program_and_python, 5), 5, "ms", 3),
    "program 50": SpeedRow(PROGRAM.format(50), "the same in Python", partial(program_and_python, 50), 5, "ms", 3),
    "memory": SpeedRow("simulator, memory, n = 1,000,000", "1 GB", memory_and_limit, 1, "MB", 1),
}
ROWS["verify and spin"] = SpeedRow(
    "CPU time of verify, Chang-Roberts, n = 7, 400,000 steps", "Spin", partial(verify_and_spin, 7), 3, "s", 12
)
ROWS["timelines"] = SpeedRow(
    "verify, a timeline of Raft", "its trial in one process", partial(search_and_trials, "raft"), 5, "ms", 0.666
)
INTRODUCTION = """# Speed

This page compares the suite's own overhead with other programs and with the limits of the machine.
`make study NAME=perf` measures this table, and fails if a ratio misses its goal.
Both sides of a row are measured in turn; the ratio is the median of these pairs, with their range in parentheses.
Each ratio is ours divided by theirs, so less is better.
"other load" is the mean number of cores that other programs used during a row.
It has a dash if the row took less than a second."""
# The load average would count the measured processes, also those of earlier rows
COLUMNS = (*(name for name in SPEED_COLUMNS if name != "load"), "other load")
NOTES = {
    "naive": "the row about Python that only reads and writes shows the fixed part of a hop. The rest decodes a message, "
    "calls its handler, and writes three log records and the counters, which must survive a SIGKILL.",
    "trials": "a trial mostly waits for processes to wake, so this ratio varies widely from run to run.",
    "simulator": "without faults. The simulator also keeps each link in order, and counts bytes, causal depth and leaders.",
    "timelines": "the wall time of the 5,000 default timelines on all cores, with the start of the workers, divided by "
    "their number. The other side draws and simulates the same timelines, and makes a row of each.",
}
WARMTH = """Warm C pipes forward one message continuously, so each process's data stays in the CPU caches.
Before a cold round, each process works on other memory, as nodes do in an election, which evicts that data."""

THROUGHPUT = """## Trials a second

Valid trials of Bully on real processes, under the conditions of `make bench`: links of 20 ms, and a timeout of 250 ms.
Each value is one run without a report, from the start of its processes until its rows are loaded.
On the wall clock, a trial that overloads the machine is invalid."""
THROUGHPUT_COLUMNS = ("nodes", "fault", "trials", "virtual clock", "wall clock")
THROUGHPUT_TRIALS = {5: 200, 32: 40, 128: 8}  # by size


def measure_throughput(n: int, fault: str, clock: str) -> str:
    """Return the valid trials a second of one run, and how many were invalid."""
    options = {"nodes": n, "faults": fault, "clock": clock, "trials": THROUGHPUT_TRIALS[n]}
    with TemporaryDirectory() as folder:
        began = time.monotonic()
        run = api.run(profile="default", algorithms="bully", out=Path(folder, "run"), **options)
        rate = len(run.valid) / (time.monotonic() - began)
    invalid = len(run.trials) - len(run.valid)
    return f"{rate:.3g} ({invalid} invalid)" if invalid else f"{rate:.3g}"


def list_throughputs() -> list[list[str]]:
    lines = []
    for n, fault in product(THROUGHPUT_TRIALS, ("none", "leader-crash")):
        rates = [measure_throughput(n, fault, clock) for clock in ("virtual", "wall")]
        lines.append([str(n), fault, str(THROUGHPUT_TRIALS[n]), *rates])
    return lines


def measure(row: SpeedRow) -> dict[str, str]:
    """Measure a row and the load of other programs meanwhile, and return its line by column."""
    other_load = OtherLoad()
    line = measure_row(row)
    cores = other_load.read()
    line["other load"] = "—" if cores is None else f"{cores:.2f}"
    return {name: line[name] for name in COLUMNS}


def main(names: list[str]) -> int:
    """Measure the named rows, or all, and print them; the table of all is written, too.

    Returns 1 if a goal is lost.
    """
    if unknown := [name for name in names if name not in ROWS]:
        print(
            f"bench.tools.studies.perf: no measurement {unknown[0]!r}; choose from {', '.join(ROWS)}", file=sys.stderr
        )
        return 2
    lines = []
    lost = []
    for name in names or ROWS:
        line = measure(ROWS[name])
        if line["met"] == "NO":
            lost.append(name)
        lines.append(tuple(line.values()))
        print(*filter(None, lines[-1]), sep=" | ", file=sys.stderr, flush=True)
    print_rows(COLUMNS, lines)
    notes = [f"* {ROWS[name].what}: {NOTES[name]}" for name in names or ROWS if name in NOTES]
    print(*notes, sep="\n")
    if not names:
        write_page(lines, notes, list_throughputs())
    if lost:
        print(f"bench.tools.studies.perf: no longer as fast as it was: {', '.join(lost)}", file=sys.stderr)
    return int(bool(lost))


def write_page(lines: Sequence[Sequence[str]], notes: Sequence[str], throughputs: Sequence[Sequence[str]]) -> None:
    """Write the table of all rows to `results/studies/perf.md`."""
    facts = {"day": time.strftime("%F")} | {name: it for name, it in machine().items() if name not in ("host", "marks")}
    about = ", ".join(f"{name}: {value}" for name, value in facts.items())
    parts = [
        INTRODUCTION,
        as_markdown(make_table(COLUMNS, lines)),
        "\n".join(notes),
        WARMTH,
        THROUGHPUT,
        as_markdown(make_table(THROUGHPUT_COLUMNS, throughputs)),
        f"Measured on: {about}",
    ]
    Path("results/studies/perf.md").write_text("\n\n".join(filter(None, parts)) + "\n")


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
