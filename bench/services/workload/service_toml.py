"""Load an unmodified program as a recipe, from a `service.toml`.

Its keys are the options of `election-bench try`; `docs/try-reference.md` lists them. A run never
stores the program's output.
"""

import os
import re
import shlex
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, ClassVar, Literal

import msgspec
from msgspec import Meta

from bench._support.exec_errors import explain_command_error
from bench._support.text_files import explain_unreadable, read_toml
from bench._support.toml_schema import convert_table
from bench.errors import LoadError
from bench.services.catalogue import get_backend
from bench.services.model import Recipe, System, first_line
from bench.services.workload.endpoint_variables import (
    backend_variables,
    find_unreachable,
    parse_through,
)
from bench.services.workload.program_spec import Program
from bench.trial.network.latency import DAY

if TYPE_CHECKING:
    from bench.services.infra.process_groups import Servers
    from bench.services.workload.program_replicas import Replicas

# A command-line argument that names a program file
SCRIPT = re.compile(r"[^-\s{}][^\s{}]*\.(?:py|js|mjs|ts|rb|pl|php|lua|sh|jar|java|go)")
Text = Annotated[str, Meta(description="write a text in quotes")]
OptionalText = Annotated[str | None, Meta(description="write a text in quotes")]
Duration = Annotated[str | None, Meta(description='write a duration in quotes, such as "5s"')]
Files = Annotated[dict[str, str], Meta(description="write a table of file names and their texts")]
Command = Annotated[
    str | list[str], Meta(description="write a text in quotes, or a list of words in quotes")
]
Seconds = Annotated[
    float, Meta(gt=0, le=DAY, description="write seconds without quotes, such as 3, up to a day")
]
Supervisor = Annotated[
    Literal["service", "container"], Meta(description="write service or container")
]
Network = Annotated[Literal["private", "host"], Meta(description="write private or host")]


class ServiceFile(msgspec.Struct, forbid_unknown_fields=True):
    """The schema of a `service.toml`."""

    command: Command = ""
    through: Text = ""
    leads: Text = ""
    stops: Text = ""
    ask: Text = ""
    ttl: Seconds = 3
    # "service" is the default, since earlier stored runs always used it
    supervisor: Supervisor = msgspec.field(default="service", name="as")
    network: Network = "private"
    version: Text = ""
    operation: OptionalText = None
    init: OptionalText = None
    after_start: OptionalText = None
    files: Files = {}
    # Only `try` reads these
    prepare: OptionalText = None
    timeout: Duration = None
    max_failover: Duration = None
    max_overlap: Duration = None


class ExternalBackend(System):
    """A backend that is already running, or no backend at all."""

    servers = 0

    def version(self) -> str:
        return ""


class Service(Recipe):
    """Replicas of a program, which elect as they do in production.

    The program decides about `ttl`, how long a silent leader keeps the leadership in seconds, so
    that is no setting.
    """

    # The program's timing is not a setting of this suite
    decides: ClassVar[str] = ""
    program: ClassVar[Program]
    # each endpoint variable, with the backend to start for it, or an empty string for an external
    # one
    through: ClassVar[Mapping[str, str]] = {}
    # an error message if a file of its command was not found
    misses: ClassVar[str | None] = None
    # the command that prints the program's version
    asks_version: ClassVar[Sequence[str]] = ()
    # the keys of its file, as written
    keys: ClassVar[Mapping[str, Any]] = {}

    def __init_subclass__(cls) -> None:
        super().__init_subclass__()
        started = [service for service in cls.through.values() if service]
        cls.service = get_backend(started[0]) if started else ExternalBackend
        # The program sets its own timing, so it does not inherit the settings of other recipes
        own = {key: it for key, it in cls.parameters.items() if key not in Recipe.parameters}
        cls.parameters = {**cls.service.parameters, **own}

    @classmethod
    def start(
        cls,
        n: int,
        servers: "Servers | None",
        environment: Mapping[str, str],
        folder: Path,
        contained: bool = False,
    ) -> "Replicas":
        """Start the replicas of a trial, each as PID 1 if `contained` or the file says so."""
        from bench.services.workload.program_replicas import Replicas  # needs Linux

        started: dict[str, str] = {}
        for name, ours in cls.through.items():
            if ours and servers:
                started |= backend_variables(name, servers.system, servers.all[0], servers.url)
        program = msgspec.structs.replace(
            cls.program,
            contained=contained or cls.program.contained,
            environment={**environment, **started},
            stored=True,
        )
        return Replicas(program, n, cls.through, folder)

    @classmethod
    def unsupported_reason(cls, fault: str) -> str:
        if fault == "clock":
            return "a program has the clock of this machine"
        return super().unsupported_reason(fault)

    @classmethod
    def skip_reason(cls) -> str | None:
        """Return why this machine cannot run the program, or None if it can."""
        program = msgspec.structs.replace(cls.program, environment=dict(os.environ))
        reason = program.skip_reason() or find_unreachable(cls.through, os.environ)
        if reason:
            return reason
        try:
            cls.release_version()
        except (OSError, subprocess.CalledProcessError) as error:
            return f"version: {shlex.join(cls.asks_version)!r} {explain_command_error(error)}"
        return None

    @classmethod
    def release_version(cls) -> str:
        return first_line(*cls.asks_version) if cls.asks_version else ""


def locate_files(command: Sequence[str], described: Path) -> tuple[list[str], str | None]:
    """Resolve the files in `command` against the directory of the file `described`.

    Also return an error message if a program file is missing, or else None.
    """
    found = list[str]()
    misses = None
    for place, word in enumerate(command):
        beside = described.absolute().parent / word
        # As in a shell, the first word is looked up in PATH unless it is a path
        is_program = SCRIPT.fullmatch(word) is not None if place else "/" in word
        if beside.is_file() and (place or is_program):
            found.append(str(beside))
            continue
        found.append(word)
        if is_program and not misses and not Path(word).is_file():
            folders = dict.fromkeys((str(beside.parent), os.getcwd()))
            misses = f"there is no file {word!r} in {' or '.join(folders)}"
    return found, misses


def split_command(key: str, command: str | list[str]) -> list[str]:
    """Split the command of a key into words, as a shell does."""
    try:
        return shlex.split(command) if isinstance(command, str) else command
    except ValueError:
        hint = "close each quotation, and do not end with a backslash"
        raise ValueError(f"{key} = {command!r} is not right; {hint}") from None


def load_service(path: str) -> type[Service]:
    """Return the recipe that a file describes; raise ValueError if the file is invalid."""
    try:
        keys = read_toml(Path(path))
    except OSError as error:
        raise LoadError(explain_unreadable(path, error)) from None
    except ValueError as error:
        raise LoadError(f"cannot load {path!r}: {error}") from None
    try:
        file = convert_table(keys, ServiceFile)
        command = split_command("command", file.command)
        version = split_command("version", file.version)
    except ValueError as error:
        raise ValueError(f"{path!r}: {error}") from None
    if not command:
        raise ValueError(f'{path!r} has no command; add for example: command = "python worker.py"')
    command, misses = locate_files(command, Path(path))
    asks_version, _ = locate_files(version, Path(path))
    program = Program(
        command=command,
        contained=file.supervisor == "container",
        leads=file.leads,
        stops=file.stops,
        ask=file.ask,
        operation=file.operation,
        init=file.init,
        after_start=file.after_start,
        files=file.files,
    )
    problem = program.validation_error()
    if problem:
        raise ValueError(f"{path!r}: {problem}")

    try:
        through = parse_through(file.through)
    except ValueError as error:
        raise ValueError(f"{path!r}: through: {error}") from None
    ours = [service for service in through.values() if service]
    if len(ours) > 1:
        several = " and ".join(ours)
        how = f"a run starts one backend, not {several}; start the others first"
        raise ValueError(f"{path!r}: through: {how}")
    parts = {
        "__doc__": f"The program of {Path(path).name}, as it is.",
        "program": program,
        "through": through,
        "needs_host_network": file.network == "host" or not ours or "" in through.values(),
        "misses": misses,
        "keys": keys,
        "asks_version": asks_version,
        "ttl": keys.get("ttl", file.ttl),  # as written: rows say 3, not 3.0
    }
    return type("Service", (Service,), parts)


def missing_program(name: str) -> str | None:
    """Return an error message if a `service.toml` names a missing file, or else None."""
    return load_service(name).misses if name.endswith(".toml") else None
