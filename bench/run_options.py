"""Declare each option of `run` once: its flag, its value, its engines and its role.

The command line, the parser, the engines and the report all read this table. Every `--help` loads
it, so it imports nothing of ours, and only names its parsers.

To add an option:

1. Add an entry to `RUN_OPTIONS`, and the typed fields that CONTRIBUTING.md shows. An option without
   a `Value`, such as `--out`, has no typed fields; it is a parameter of `run` in `cli.py`.
2. Use the value of each grid, usually in `make_grid_scenario`.
3. Give the option two values in `tests/helpers/option_values.py`, and see that `TARGETS` in
   `tests/helpers/option_pairs.py` has the engines that accept it. Tests then check that it changes
   a trial, and that merges and `compare` obey its role.
4. If it is a condition, describe its column in `docs/columns.md`, and give that column a value in
   `tests/core/trial/test_columns.py`.
5. If it can change a message count, add a line to `VARIATIONS` in `regress/sampled/cases.py`, and
   one to `list_options` in `regress/sampled/grid.py`.

Runs that were stored before an option existed get its default. So the parser must accept the
default, and the default must mean what the suite did without the option. A condition holds what was
asked for, such as `auto`, and never a measured value.
"""

from enum import Enum, auto
from typing import Any, Literal, NamedTuple


class Role(Enum):
    """What an option does to the rows of a run."""

    CELL = auto()  # it is part of a row's algorithm, parameters, size or fault
    CONDITION = auto()  # it can change a row otherwise, so trials that differ in it are not pooled
    SAMPLING = auto()  # it draws other or more trials of the same cell, which may be pooled
    CONTROL = auto()  # it changes no row by itself


class Engines(Enum):
    """The engines in which an option takes effect."""

    ALL = auto()
    ALGORITHMS = auto()  # all but that of real systems
    SIMULATOR = auto()
    PROCESSES = auto()


class Flag(NamedTuple):
    """How an option is typed on the command line."""

    names: str  # such as `-n --nodes`
    help: str
    # `one` refuses a second value, `list` joins them, and `repeated` keeps them apart
    kind: Literal["one", "list", "repeated", "switch", "json"] = "one"
    metavar: str | None = None  # if `METAVARS` of the commands has none
    may_be_empty: bool = False
    default: str | None = None  # for `--help`, if the default profile sets one
    is_hidden: bool = False


class Value(NamedTuple):
    """How an option is parsed, whether it comes from a flag, a profile or `api.run`."""

    parser: str  # a function of `runs/parse_options.py`
    schema: Any  # the types that a profile may use, for msgspec
    example: str  # in TOML


class RunOption(NamedTuple):
    """One option of `run`."""

    role: Role
    flag: Flag | None = None  # None if only profiles and `api.run` have it
    value: Value | None = None  # None if the command handles it, and no engine sees it
    default: Any = None  # that of `Settings`; a profile may have another
    engines: Engines = Engines.ALL
    is_ignored_elsewhere: bool = False  # or else the other engines refuse it
    sweeps: bool = False  # whether a list of values makes a grid for each
    in_trace: bool = True  # whether it means something for a single election

    # Of a condition
    column: str = ""  # that has its value, unless that is `option_NAME`
    # The columns of the trials among which it must be equal, if not only those of one cell
    equal_among: tuple[str, ...] = ()
    is_loose: bool = False  # whether `compare` pairs two runs that differ in it, and says so
    is_categorical: bool = False  # whether its values name things, even if they look like numbers


WORDS = str | list[str]
NUMBERS = int | str | list[int | str]
ALL_ALGORITHMS = ("real",)  # formulas and times under another value are not comparable anywhere
ONE_TABLE = ("real", "n", "fault_spec")  # the algorithms that are ranked against each other

# In the order of `--help`
RUN_OPTIONS = {
    "algorithms": RunOption(
        Role.CELL,
        Flag("-a --algorithms", "Names from `list`, all, file.py:Class, or ./program.", "list"),
        Value("parse_names", WORDS, '["bully", "ring"]'),
    ),
    "nodes": RunOption(
        Role.CELL,
        Flag("-n --nodes", "Cluster sizes, such as 4,8,16.", "list", default="3,5,8,16; trace: 5"),
        Value("parse_sizes", NUMBERS, "[4, 8]"),
    ),
    "faults": RunOption(
        Role.CELL,
        Flag(
            "-f --faults",
            "Such as none,leader-crash or loss:0.1,0.2; see `list faults`.",
            "list",
            default="none,leader-crash; trace: none",
        ),
        Value("parse_plans", WORDS, '"none,leader-crash"'),
        default=("none", "leader-crash"),
    ),
    "engine": RunOption(
        Role.CONDITION,
        Flag("-e --engine", "The engine: processes, simulate or hosts."),
        Value("parse_engine", str, '"simulate"'),
        default="processes",
        column="engine",
        equal_among=ALL_ALGORITHMS,
        is_loose=True,
        is_categorical=True,
    ),
    "trials": RunOption(
        Role.SAMPLING,
        Flag("-t --trials", "Trials per algorithm, size and fault.", default="30"),
        Value("parse_trials", int | str, "20"),
        default=20,
        in_trace=False,
    ),
    "span": RunOption(
        Role.SAMPLING,
        Flag("--for", "Run as many trials as fit into this time, such as 90s."),
        in_trace=False,
    ),
    "seed": RunOption(
        Role.SAMPLING,
        Flag("-s --seed", "Seed of all randomness."),
        Value("parse_seed", int | str, "1"),
        default=1,
    ),
    "out": RunOption(
        Role.CONTROL,
        Flag("-o --out", "Directory of the results.", metavar="DIR"),
        default="results/<time>",
        in_trace=False,
    ),
    # The options that it stores have roles of their own
    "profile": RunOption(
        Role.CONTROL,
        Flag(
            "--profile",
            "Stored options: a name from `list profiles`, or a file. pipes has the textbook's "
            "parameters, no link delay and the perfect detector.",
            metavar="PROFILE",
            default="default; real systems: systems",
        ),
    ),
    "ids": RunOption(
        Role.CONDITION,
        Flag(
            "--ids",
            "ascending, descending, best (fewest messages), worst, 3,1,2, or a list such as "
            "best,worst. Extremes are searched unless declared.",
            "list",
        ),
        Value("parse_ids", NUMBERS, '"random"'),
        default="random",
        engines=Engines.ALGORITHMS,
        equal_among=ONE_TABLE,
        is_categorical=True,
    ),
    "initiators": RunOption(
        Role.CONDITION,
        Flag(
            "--initiators",
            "Which nodes start, or notice a crash: all, one, the lowest or highest live id, "
            "random, random:K, spread (one, of each rank in turn), or positions such as 0,3.",
            "list",
        ),
        Value("parse_initiators", NUMBERS, '"one"'),
        default="all",
        engines=Engines.ALGORITHMS,
        sweeps=True,
        column="initiated_by",
        equal_among=ALL_ALGORITHMS,
        is_categorical=True,
    ),
    "dead": RunOption(
        Role.CONDITION,
        Flag("--dead", "Positions that are down from the start, such as 0,3.", "list", "NODES"),
        Value("parse_dead", NUMBERS, "[0]"),
        default=(),
        engines=Engines.ALGORITHMS,
        column="dead",
        is_categorical=True,
    ),
    "topology": RunOption(
        Role.CONDITION,
        Flag(
            "--topology",
            "A GraphML, GML or CSV file, 0-1/1-2, or a family such as torus or geometric:0.35. "
            "If given, all run on it.",
        ),
        Value("parse_topology", WORDS, '"torus"'),
        default="grid",
        engines=Engines.ALGORITHMS,
        sweeps=True,
        column="topology",
        is_categorical=True,
    ),
    "param": RunOption(
        Role.CELL,
        Flag(
            "--param",
            "Set a parameter of an algorithm, such as raft.timeout=50ms,100ms. May be repeated.",
            "repeated",
            "NAME=VALUE",
        ),
        Value("parse_assignments", WORDS, '["raft.timeout=50ms,100ms"]'),
    ),
    "properties": RunOption(
        Role.CONDITION,
        Flag(
            "--property",
            "A number for each node: battery=20/90/50 or battery=uniform:10:100.",
            "list",
            "NAME=VALUES",
        ),
        Value("normalize_properties", WORDS, '["battery=uniform:10:100"]'),
        default="",
        engines=Engines.ALGORITHMS,
        equal_among=ONE_TABLE,
        is_categorical=True,
    ),
    "detector": RunOption(
        Role.CONDITION,
        Flag(
            "--detector",
            "How nodes detect a failure: perfect (at once), heartbeat[:period=...,timeout=...,"
            "probe=all], heartbeat:direct, auto, or a list to compare.",
            "list",
            "DETECTORS",
            default="heartbeat:probe=all",
        ),
        Value("parse_detectors", WORDS, '["perfect", "heartbeat"]'),
        default="perfect",
        engines=Engines.ALGORITHMS,
        is_categorical=True,
    ),
    "delta": RunOption(
        Role.CONDITION,
        Flag(
            "--delta",
            "Bound on a message's delay, such as 50ms, and the unit of timeouts; auto measures it.",
            default="50ms",
        ),
        Value("parse_time", WORDS, '"50ms"'),
        default="auto",
        engines=Engines.ALGORITHMS,
        sweeps=True,
        is_loose=True,
    ),
    "latency": RunOption(
        Role.CONDITION,
        Flag(
            "--latency",
            "One-way link delay: 5ms, exp:5ms, lan, or a ping file.",
            may_be_empty=True,
            default="20ms",
        ),
        Value("parse_latency", NUMBERS, '"5ms"'),
        default="",
        engines=Engines.ALGORITHMS,
        sweeps=True,
        equal_among=ONE_TABLE,
    ),
    "clock": RunOption(
        Role.CONDITION,
        Flag(
            "--clock",
            "How real processes are timed: wall (real time), or virtual (as if each node had its "
            "own machine; needs a link delay).",
            metavar="CLOCK",
            default="virtual",
        ),
        Value("parse_clock", str, '"virtual"'),
        default="wall",
        engines=Engines.PROCESSES,
        is_ignored_elsewhere=True,  # in a profile; see `check_typed_clock`
        # Bare pipes have only the wall clock, and so has an algorithm that reads the real time
        equal_among=("engine", "option_latency", "algorithm"),
        is_loose=True,
        is_categorical=True,
    ),
    "cores": RunOption(
        Role.CONDITION,
        Flag(
            "--cores",
            "Simulate CPU time on N shared cores, or one per node with `each`.",
            metavar="N",
        ),
        Value("parse_cores", NUMBERS, '"each"'),
        default="",
        engines=Engines.SIMULATOR,
        sweeps=True,
        in_trace=False,
        column="cores",
        equal_among=ONE_TABLE,
    ),
    "costs": RunOption(
        Role.CONDITION,
        Flag("--costs", "With --cores, take the CPU costs from this run.", metavar="RUN"),
        Value("parse_text", str, '"results/latest"'),
        default="",
        engines=Engines.SIMULATOR,
        in_trace=False,
        is_loose=True,  # each version of an algorithm has costs of its own
        is_categorical=True,
    ),
    "project": RunOption(
        Role.CONTROL,
        Flag(
            "--project",
            "Also estimate the latency on real clusters; implies --profile pipes.",
            "switch",
        ),
        Value("parse_switch", bool, "true"),
        default=False,
        in_trace=False,
    ),
    # It is added to each fault
    "loss": RunOption(
        Role.CELL,
        Flag("--loss", "Probability that a message is lost.", may_be_empty=True),
        Value("parse_loss", float | str | list[float | str], "0.02"),
        default="0",
        engines=Engines.ALGORITHMS,
        sweeps=True,
    ),
    "horizon": RunOption(
        Role.CONDITION,
        Flag("--horizon", "Time limit of a trial.", metavar="DURATION"),
        Value("parse_time", str, '"30s"'),
        default="auto",
        is_loose=True,  # unless it has stopped a trial: see `paired_cells.py`
    ),
    # A row names its host, and the times of two hosts are not pooled
    "cluster": RunOption(
        Role.CONTROL,
        Flag("--cluster", "Run on the machines of this Dask scheduler.", metavar="ADDRESS"),
        in_trace=False,
    ),
    "dry_run": RunOption(
        Role.CONTROL,
        Flag("--dry-run", "Only print the number of trials and their duration.", "switch"),
        in_trace=False,
    ),
    "resume": RunOption(
        Role.CONTROL,
        Flag("--resume", "Finish the run in --out (or results/latest).", "switch"),
        in_trace=False,
    ),
    "mixed": RunOption(
        Role.CONTROL,
        Flag(
            "--mixed",
            "With --resume, continue although algorithms have changed.",
            "switch",
            is_hidden=True,
        ),
        in_trace=False,
    ),
    "no_report": RunOption(
        Role.CONTROL,
        Flag("--no-report", "Write no summary, figures or report.", "switch"),
        in_trace=False,
    ),
    "against": RunOption(
        Role.CONTROL,
        Flag("--against", "Say what changed since this run, and show both.", metavar="RUN"),
        in_trace=False,
    ),
    "reference": RunOption(
        Role.CONTROL,
        Flag(
            "--reference",
            "Give the ratios of the other algorithms to this one.",
            metavar="NAME",
            default="the first built-in one, if you add one of your own",
        ),
        in_trace=False,
    ),
    "markdown": RunOption(
        Role.CONTROL,
        Flag("--markdown", "Also append the summary table to this file.", may_be_empty=True),
        in_trace=False,
    ),
    "as_json": RunOption(
        Role.CONTROL,
        Flag("--json", "Print each finished row as a JSON object.", "json"),
        in_trace=False,
    ),
    # It leaves out whole cells
    "within_model": RunOption(
        Role.CONTROL,
        value=Value("parse_switch", bool, "true"),
        default=False,
        engines=Engines.ALGORITHMS,
    ),
    "even_phases": RunOption(
        Role.SAMPLING,
        value=Value("parse_switch", bool, "false"),
        default=False,
        engines=Engines.ALGORITHMS,
        is_ignored_elsewhere=True,
    ),
    "independent_faults": RunOption(
        Role.SAMPLING,
        value=Value("parse_switch", bool, "true"),
        default=False,
        engines=Engines.ALGORITHMS,
        is_ignored_elsewhere=True,
    ),
    "check_clock": RunOption(
        Role.CONTROL,
        value=Value("parse_switch", bool, "true"),
        default=False,
        engines=Engines.PROCESSES,
        is_ignored_elsewhere=True,
    ),
}

DEFAULTS = {name: it.default for name, it in RUN_OPTIONS.items()}
CONDITION_OPTIONS = {name: it for name, it in RUN_OPTIONS.items() if it.role is Role.CONDITION}


def list_options(engines: Engines) -> frozenset[str]:
    """Return the names of the parsed options that are declared for exactly these engines."""
    return frozenset(name for name, it in RUN_OPTIONS.items() if it.value and it.engines is engines)


def name_flag(name: str) -> str:
    """Return the long flag of an option, or its name as one. `--property` gives `properties`."""
    option = RUN_OPTIONS.get(name)
    return option.flag.names.split()[-1] if option and option.flag else f"--{name}"
