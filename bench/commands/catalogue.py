"""Print the tables of `list`: algorithms, real systems, faults, profiles and engines."""

import json
from collections.abc import Callable, Iterable, Sequence
from typing import Any

from rich.table import Column, Table

import bench.services as services
from algorithms import ALGORITHMS
from algorithms.model import Bounds, Claims, Node
from bench._support.text_tables import as_markdown, print_table
from bench.runs.added_algorithms import load_added_or_warn, shorten_added
from bench.runs.engine_registry import ENGINES, get_engine
from bench.runs.options.profiles import PROFILES, list_profiles, read_profile
from bench.runs.plan.value_sweep import expand_faults
from bench.trial.faults.catalogue import FAULTS, list_forms
from bench.trial.faults.parser import parse_faults
from bench.trial.resolve import find_algorithm

SURVIVES = {
    "none": "crashes, by re-election",
    "crash": "crashes",
    "minority": "crashes of a minority",
}
COPIED_KEYS = ("syntax", "install")  # users copy these cells, so they never wrap
COMMON_FAULTS = {
    "leader-crash": "the leader crashes",
    "crash-recover:after=1s": "the leader crashes, and restarts after 1 s",
    "pause:leader,for=1s": "the leader is paused for 1 s",
    "partition:leader-alone,for=1s": "the leader is isolated for 1 s",
    "loss:0.05": "5% of the messages are lost",
    "delay:10ms": "each message takes 10 ms longer",
}


class Listing(Table):
    """A table of records, which are also the objects of `--json`.

    Parameters:
        headers: the title of each key that the table shows.
    """

    def __init__(self, records: Sequence[dict[str, Any]], **headers: str) -> None:
        super().__init__(
            *(Column(header, no_wrap=key in COPIED_KEYS) for key, header in headers.items())
        )
        self.records = records
        for record in records:
            self.add_row(*(format_cell(record[key]) for key in headers))


def format_cell(value: object) -> str:
    """Format a value of a record for the table."""
    match value:
        case None:
            return ""
        case bool():
            return "yes" if value else "no"
        case list():
            return ", ".join(map(str, value))
    return str(value)


def print_catalogue(what: str, markdown: bool = False, as_json: bool = False) -> None:
    """Print one part of the catalogue."""
    tables: dict[str, Callable[[], Listing]] = {
        "algorithms": algorithms,
        "parameters": parameters,
        "systems": lambda: real_systems(services.list_systems()),
        "recipes": lambda: real_systems(services.list_recipes()),
        "faults": faults,
        "profiles": profiles,
        "engines": engines,
    }
    table = tables[what]()
    if as_json:
        print(json.dumps(table.records))
    elif markdown:
        print(as_markdown(table))
    else:
        if what == "faults":
            print_common_faults()
        print_table(table)


def print_common_faults() -> None:
    """Print examples that can be copied, before the syntax of all faults."""
    width = max(map(len, COMMON_FAULTS))
    print("Common faults of algorithms:")
    for example, meaning in COMMON_FAULTS.items():
        print(f"  -f {example:{width}}  {meaning}")
    print("\nAll faults (those only for real systems come last):")


def list_algorithms() -> dict[str, type[Node]]:
    """Return the built-in algorithms and those added to `algorithms/`, by the names for `-a`."""
    added = load_added_or_warn()
    return ALGORITHMS | {shorten_added(name, added): find_algorithm(name) for name in added}


def algorithms() -> Listing:
    """Tabulate each algorithm's system model and complexity, including the announcement."""
    records = []
    for name, node_class in list_algorithms().items():
        model = node_class.model
        claims = getattr(node_class, "claims", Claims())
        records.append(
            {
                "name": name,
                "assumes": [model.topology, model.timing, f"{model.channels} channels"],
                "survives": SURVIVES[model.failures],
                "ids": [model.identity, *(f"{what} known" for what in model.knows)],
                "messages_all_start": format_bounds(claims.all),
                "messages_one_starts": format_bounds(claims.one),
                "time": claims.time,
                "bits": claims.bits,
                "source": claims.source,
                "parameters": [f"{key}={it.default}" for key, it in node_class.parameters.items()],
            }
        )
    return Listing(
        records,
        name="algorithm",
        assumes="assumes",
        survives="survives",
        ids="ids",
        messages_all_start="messages, all start: best / mean / worst",
        messages_one_starts="messages, one starts",
        time="time",
        bits="bits",
        source="source",
        parameters="parameters (see: list parameters)",
    )


def parameters() -> Listing:
    """Tabulate what `--param` can set in the algorithms."""
    records = []
    for algorithm, node_class in list_algorithms().items():
        for name, it in node_class.parameters.items():
            texts = {"default": it.default, "measured": it.measured or it.default}
            texts |= {"accepts": it.accepts, "description": it.meaning}
            records.append({"name": f"{algorithm}.{name}", **texts})
    headers = {"default": "default", "measured": "measured as", "accepts": "accepts"}
    return Listing(records, name="parameter", **headers, description="meaning")


def format_bounds(bounds: Bounds) -> str:
    """Format the best, mean and worst case, omitting repeats."""
    texts = dict.fromkeys((bounds.best.text, bounds.mean.text, bounds.worst.text))
    return " / ".join(texts)


def faults() -> Listing:
    """Tabulate the faults, and what each can be injected into."""
    forms = [(name, kind) for name in FAULTS for kind in list_forms(name)]
    forms.sort(key=lambda it: "algorithms" not in it[1].applies_to)
    records = [
        {
            "name": f"{name} (timed)" if kind.is_second_form else name,
            "syntax": kind.syntax,
            "description": kind.meaning,
            "applies_to": list(kind.applies_to),
        }
        for name, kind in forms
    ]
    return Listing(records, syntax="fault", description="what happens", applies_to="applies to")


def engines() -> Listing:
    """Tabulate the engines."""
    records = [{"name": name, "description": get_engine(name).about} for name in ENGINES]
    return Listing(records, name="engine", description="what it is")


def profiles() -> Listing:
    """Tabulate the built-in profiles."""
    records = [describe_profile(name) for name in list_profiles()]
    return Listing(records, name="profile", description="purpose", sizes="sizes", faults="faults")


def describe_profile(name: str) -> dict[str, Any]:
    """Return a profile's opening comment, and the sizes and kinds of fault of all its grids."""
    options = read_profile(name)
    sizes = set[int]()
    kinds = list[str]()
    for grid in (options, *(options | more for more in options.get("also", []))):
        sizes.update(grid["nodes"])
        for plan in parse_faults(expand_faults(grid["faults"])):
            kinds += [fault.name for fault in plan]
    comment, _, _ = (PROFILES / f"{name}.toml").read_text(encoding="utf-8").partition("\n")
    return {
        "name": name,
        "description": comment.removeprefix("# ").replace("`", ""),
        "sizes": sorted(sizes),
        "faults": list(dict.fromkeys(kinds)),
    }


def real_systems(names: Iterable[str]) -> Listing:
    """Tabulate systems or recipes with their settings, and how to install what they lack."""
    records = []
    for name in names:
        adapter = services.get_adapter(name)
        assert adapter is not None
        missing = dict.fromkeys(services.missing_dependencies(name).values())
        records.append(
            {
                "name": name,
                "description": adapter.format_summary(),
                "settings": adapter.format_settings(),
                "installed": not missing,
                "install": join_installs(missing) or None,
            }
        )
    headers = {"name": "name", "description": "what it is", "settings": "settings"}
    headers["installed"] = "installed"
    if any(record["install"] for record in records):
        headers["install"] = "to install"
    return Listing(records, **headers)


def join_installs(commands: Iterable[str]) -> str:
    """Join install commands into one line. Each may end with `  # SIZE`."""
    installs = []
    sizes = []
    for command in commands:
        install, _, size = command.partition("  # ")
        installs.append(install)
        if size:
            sizes.append(size)
    line = " && ".join(installs)
    return f"{line}  # {', '.join(sizes)}" if sizes else line
