"""Generate the reference pages from the code. A page names its part in a comment that `pages.py` executes."""

import inspect
import re
from collections import defaultdict
from collections.abc import Callable, Iterable
from pathlib import Path

import election_bench
from click.testing import CliRunner

from algorithms import model
from algorithms.effects import TERMS_END
from bench import services
from bench._support.host.node_capacity import MAX_NODES
from bench._support.text_files import MAX_FILE_BYTES, MAX_NESTING
from bench.cli import cli
from bench.engines.base.validate_grid import MAX_DIAMETER_NODES, MAX_GRAPH_NODES, MAX_INJECTIONS, MAX_OVERLAY_NODES
from bench.engines.hosts import engine as hosts
from bench.engines.processes.control.local_nodes import PAUSED_INBOX_BYTES
from bench.engines.processes.control.nodes import ACK_TIMEOUT
from bench.engines.processes.ipc.log_records import BODY_BYTES
from bench.engines.processes.ipc.pipe_frames import READ_BYTES
from bench.engines.processes.ipc.shared_memory import ERROR_BYTES, MAX_MESSAGE_TYPES
from bench.engines.processes.ipc.stable_storage import SAVED_BYTES
from bench.engines.simulate.engine import MAX_SIMULATED_NODES
from bench.engines.simulate.state import MAX_OTHER_EVENTS
from bench.runs.plan.parameter_sweep import MAX_COMBINATIONS
from bench.runs.plan.trial_numbering import MAX_TRIALS
from bench.tools.docs.formatting import format_table
from bench.trial.events import MAX_EVENTS
from bench.trial.external import START_TIMEOUT
from bench.trial.external.process import ANSWERS_WITHIN, MAX_REPLY_BYTES
from bench.trial.faults.catalogue import FAULTS, MAX_FLAPS, MAX_PAUSES, list_forms
from bench.trial.guards.handler_timeout import LOOK_EVERY, LOOKS
from bench.trial.network import measurements
from bench.trial.network.graph_families import MAX_PAIRWISE_NODES
from bench.trial.scenario import MAX_PROGRAM_NODES
from bench.verify.model_check import MAX_MEMORY
from bench.verify.options import MAX_VERIFIED_NODES
from tests.helpers.commands import bench

REFUSED = "exit code 2"
INVALID = "the trial is invalid"
LIMITS = (
    ("nodes on real processes", MAX_NODES, REFUSED),
    ("nodes with `-e hosts`", hosts.MAX_NODES, REFUSED),
    ("nodes in a simulation", MAX_SIMULATED_NODES, REFUSED),
    ("nodes of an algorithm for any graph", MAX_GRAPH_NODES, REFUSED),
    ("nodes of an algorithm that knows the diameter", MAX_DIAMETER_NODES, REFUSED),
    ("nodes of an asyncio program", MAX_PROGRAM_NODES, REFUSED),
    ("nodes of an overlay", MAX_OVERLAY_NODES, REFUSED),
    ("nodes of a graph from a file or from Python", measurements.MAX_GRAPH_NODES, REFUSED),
    ("links of such a graph", measurements.MAX_GRAPH_LINKS, REFUSED),
    ("nodes of `geometric` and `erdos-renyi`", MAX_PAIRWISE_NODES, REFUSED),
    ("nodes in `verify` and `play`", MAX_VERIFIED_NODES, REFUSED),
    ("trials of a run, and timelines of `verify`", MAX_TRIALS, REFUSED),
    ("combinations of values in one algorithm's `--param` lists", MAX_COMBINATIONS, REFUSED),
    ("crashes and recoveries of `cascade` or `churn`", MAX_INJECTIONS, REFUSED),
    ("pauses of one node in `random-pauses`, on average", MAX_PAUSES, REFUSED),
    ("times that a link flaps", MAX_FLAPS, REFUSED),
    ("bytes of a profile, `service.toml`, latency file or baseline", MAX_FILE_BYTES, REFUSED),
    ("levels of nesting in those files, and in `manifest.json`", MAX_NESTING, REFUSED),
    ("seconds in one handler", LOOKS * LOOK_EVERY, REFUSED),
    ("bits of an integer in a message", 64, "the trial fails"),
    ("the term in `elect`", TERMS_END - 1, "the trial fails"),
    ("`self.term` on real processes", TERMS_END - 1, INVALID),
    ("message types of an algorithm on real processes", MAX_MESSAGE_TYPES, REFUSED),
    ("bytes of a saved record on real processes", SAVED_BYTES, INVALID),
    ("bytes of the message in `claims.drawn`, for a theorem's check on real processes", BODY_BYTES, REFUSED),
    ("bytes of the error of a real node", ERROR_BYTES, "the text is cut"),
    ("seconds in which a real node neither answers the harness nor handles a message", ACK_TIMEOUT, "the trial fails"),
    (
        "unread bytes in an inbox on the wall clock",
        READ_BYTES,
        f"messages wait in their sender; if that crashes, {INVALID}",
    ),
    ("the same for a paused node, on Linux", PAUSED_INBOX_BYTES, "likewise"),
    ("queued heartbeats, suspicions and cancelled timers in a simulation", MAX_OTHER_EVENTS, INVALID),
    ("seconds for an external program to start", START_TIMEOUT, "the trial fails"),
    ("seconds for it to answer", ANSWERS_WITHIN, "the trial fails"),
    ("bytes of one reply of an external program", MAX_REPLY_BYTES, "the trial fails"),
    ("levels of nesting in such a reply", MAX_NESTING, "the trial fails"),
    ("events in the log of a trial", MAX_EVENTS, "the log is truncated; counts stay exact"),
    ("bytes of memory for `verify`", MAX_MEMORY, "the search ends as INCONCLUSIVE"),
)
# How the faults begin that have a row in the written tables of faults.md
GRAMMAR = ("crash:NODES", "pause:", "cut:", "loss:", "delay:", "duplicate:", "reorder:")
NAMED_FAULTS = ("leader-crash", "crash-recover:", "cascade:")
OPTION = re.compile(r"^  (--?[a-z][\w-]*).*\n(?: {3,}.*\n)*", re.MULTILINE)  # in a command's help
EMPTY_SECTION = re.compile(r"^[A-Z][\w ]+:\n(\n|\Z)", re.MULTILINE)
SECTION = re.compile(r"^(\w+):\n((?: {4}.*\n?)+)", re.MULTILINE)  # of a docstring, such as `Raises:`


def format_commands() -> str:
    """Format the help of each command, in the order of the main help. An option of `run` is explained only there."""
    listed = re.findall(r"^  ([a-z]+)  ", bench("--help").stdout, re.MULTILINE)
    helps = {name: bench(name, "--help").stdout for name in listed if name in cli.commands}
    of_run = [option[0].split() for option in OPTION.finditer(helps["run"])]
    parts = [" · ".join(f"[`{name}`](#{name})" for name in helps)]
    for name, text in helps.items():
        shared = [it for it in OPTION.finditer(text) if name != "run" and it[0].split() in of_run]
        for option in shared:
            text = text.replace(option[0], "")
        text = EMPTY_SECTION.sub("", text).rstrip()
        parts.append(f"## {name}\n\n```text\n{text}\n```")
        if flags := [f"`{it[1]}`" for it in shared if it[1] != "-h"]:
            parts.append(f"`{name}` also takes these options of [`run`](#run): {', '.join(flags)}.")
    return "\n\n".join(parts)


def format_list(what: str, *titles: str) -> str:
    """Return a table of `election-bench list`.

    With `titles`, it has only the first column and those that begin so, and rows that are then equal become one.
    """
    table = CliRunner().invoke(cli, ["list", what, "--markdown"], catch_exceptions=False).stdout.rstrip()
    if not titles:
        return table
    head, _, *rows = (line[2:-2].split(" | ") for line in table.splitlines())
    kept = [place for place, title in enumerate(head) if title.startswith(titles)]
    names = defaultdict[tuple[str, ...], list[str]](list)
    for row in rows:
        names[tuple(row[place] for place in kept)].append(row[0])
    merged = [(", ".join(own), *cells) for cells, own in names.items()]
    return format_table([head[place] for place in (0, *kept)], merged)


def format_algorithm_faults() -> str:
    """Tabulate the faults of algorithms, but for those that faults.md explains with its grammar."""
    forms = [form for name in FAULTS for form in list_forms(name) if "algorithms" in form.applies_to]
    rows = [(form.syntax, form.meaning) for form in forms if not form.syntax.startswith(GRAMMAR + NAMED_FAULTS)]
    return format_table(("fault", "what happens"), rows)


def format_system_faults() -> str:
    """Tabulate the faults of real systems, without explaining one twice."""
    rows = []
    for name in FAULTS:
        for form in list_forms(name):
            if real := [kind for kind in form.applies_to if kind != "algorithms"]:
                meaning = "as above" if "algorithms" in form.applies_to else form.meaning
                rows.append((form.syntax, meaning, ", ".join(real)))
    return format_table(("fault", "what happens", "applies to"), rows)


def format_adapters(names: Iterable[str]) -> str:
    """Tabulate real systems. Unlike `list`, this does not depend on what is installed."""
    rows = []
    for name in names:
        adapter = services.get_adapter(name)
        assert adapter is not None
        rows.append((f"`{name}`", adapter.format_summary(), adapter.format_settings()))
    return format_table(("name", "what it is", "parameters and defaults"), rows)


def format_settings() -> str:
    """Tabulate what each parameter of a real system means, and which systems have it."""
    owners = defaultdict[tuple[str, str], list[str]](list)
    for name in (*services.list_recipes(), *services.list_systems()):
        adapter = services.get_adapter(name)
        assert adapter is not None
        for key, parameter in adapter.parameters.items():
            owners[key, parameter.meaning].append(name)
    rows = [(f"`{key}`", meaning, ", ".join(names)) for (key, meaning), names in sorted(owners.items())]
    return format_table(("parameter", "meaning", "applies to"), rows)


def format_limits() -> str:
    """Tabulate the limits."""
    rows = []
    for what, limit, beyond in LIMITS:
        rows.append((what, f"{limit:,.0f}" if beyond == REFUSED else f"{limit:,.0f}; then {beyond}"))
    return format_table(("what", "at most"), rows)


# -- the Python API ------------------------------------------------------------------------------


def format_signature(name: str, function: Callable[..., object]) -> str:
    """Format a call without annotations, whose text differs between versions of Python."""
    signature = inspect.signature(function)
    parameters = [it.replace(annotation=it.empty) for it in signature.parameters.values() if it.name != "self"]
    return f"{name}{signature.replace(parameters=parameters, return_annotation=signature.empty)}"


def format_summary(thing: object) -> str:
    """Return the first paragraph of a docstring, as one line."""
    paragraph, _, _ = (inspect.getdoc(thing) or "").partition("\n\n")
    return " ".join(paragraph.split())


def format_section(section: re.Match[str]) -> str:
    """Format a section of a docstring as a list."""
    items = re.split(r"^ {4}(?! )", section[2], flags=re.MULTILINE)[1:]
    items = [item for item in items if not item.startswith("BadInputError")]  # the page says that once
    if not items:
        return ""
    lines = [re.sub(r"^([\w, ]+):", r"`\1`:", " ".join(item.split())) for item in items]
    return f"{section[1]}:\n\n" + "".join(f"- {line}\n" for line in lines)


def format_functions() -> str:
    """Format the signature and docstring of each function that runs or reads something."""
    parts = []
    for name in election_bench.__all__:
        function = getattr(election_bench, name)
        if inspect.isfunction(function) and name not in model.__all__:
            text = SECTION.sub(format_section, inspect.getdoc(function) or "").rstrip()
            parts.append(f"### {name}\n\n`{format_signature(name, function)}`\n\n{text}")
    return "\n\n".join(parts)


def format_names(names: Iterable[str]) -> str:
    """Tabulate those of the public names that are classes of the suite."""
    rows = []
    for name in names:
        thing = getattr(election_bench, name)
        if not getattr(thing, "__module__", "").startswith(("bench", "algorithms")):
            continue
        if thing.__name__ != name:
            rows.append((f"`{name}`", f"Another name for `{thing.__name__}`."))
        elif inspect.isclass(thing):
            rows.append((f"`{name}`", format_summary(thing)))
    return format_table(("name", "what it is"), rows)


PARTS: dict[str, Callable[..., str]] = {
    "commands": format_commands,
    "list": format_list,
    "algorithm-faults": format_algorithm_faults,
    "system-faults": format_system_faults,
    "recipes": lambda: format_adapters(services.list_recipes()),
    "systems": lambda: format_adapters(services.list_systems()),
    "settings": format_settings,
    "limits": format_limits,
    "functions": format_functions,
    "classes": lambda: format_names(name for name in election_bench.__all__ if name not in model.__all__),
}


def write(part: str, *words: str, folder: Path) -> str:
    """Return a part of a page as Markdown."""
    return PARTS[part](*words)
