"""Define click options that accept what users commonly type.

A list may be given in parts: `-a bully -a ring` is `-a bully,ring`. Any other option is refused if
it is repeated with a different value. A `~` at the start of a path is expanded, even where the
shell leaves it alone.
"""

import os
import sys
from collections.abc import Callable
from typing import Any, TextIO, assert_never

import click
from click.core import ParameterSource

from bench._support.text_files import expand_home, split_list
from bench.commands.completion import COMPLETERS
from bench.errors import BadInputError
from bench.run_options import RUN_OPTIONS, Flag

Decorator = Callable[[Callable[..., Any]], Callable[..., Any]]

# The metavars of options that several commands share
METAVARS = {
    "--algorithms": "ALGORITHMS",
    "--crashes": "N",
    "--delta": "DURATION",
    "--draws": "N",
    "--duplicates": "N",
    "--early-timers": "N",
    "--engine": "ENGINE",
    "--epochs": "N",
    "--faults": "FAULTS",
    "--for": "DURATION",
    "--ids": "IDS",
    "--initiators": "NODES",
    "--isolations": "N",
    "--junit": "FILE",
    "--latency": "LATENCY",
    "--loss": "FRACTION",
    "--losses": "N",
    "--markdown": "FILE",
    "--nodes": "SIZES",
    "--out": "PATH",
    "--port": "PORT",
    "--recoveries": "N",
    "--replay": "STEPS",
    "--seed": "N",
    "--topology": "GRAPH",
    "--trials": "N",
}


def _make_option(
    take: Callable[[str, list[Any]], Any], names: tuple[str, ...], raw: bool = False, **rest: Any
) -> Decorator:
    """Create an option whose value is `take(name, all typed values)`.

    The values are stripped, unless they are `raw`. The help shows the default, and the metavar
    chooses the shell completion.
    """

    def read_typed(_context: click.Context, option: click.Parameter, given: tuple[Any, ...]) -> Any:
        if not given:
            return None
        typed = list(given)
        if not raw:
            typed = [value.strip() if isinstance(value, str) else value for value in given]
        return take(option.opts[-1], list(dict.fromkeys(typed)))

    flags = [name for name in names if name.startswith("--")]
    metavar = rest.setdefault("metavar", METAVARS.get(flags[-1]))
    rest.setdefault("shell_complete", COMPLETERS.get(metavar or ""))
    if "default" in rest:
        rest.setdefault("show_default", rest["default"] != "")
        rest["default"] = [rest["default"]]
    return click.option(*names, multiple=True, callback=read_typed, **rest)


def list_option(*names: str, **rest: Any) -> Decorator:
    """Create a list option. If it is repeated, the lists are concatenated."""

    def take(_name: str, typed: list[str]) -> str:
        return expand_home(",".join(split_list(",".join(typed))))

    return _make_option(take, names, **rest)


def one_option(*names: str, empty: bool = False, raw: bool = False, **rest: Any) -> Decorator:
    """Create a single-valued option.

    `empty` allows an empty string, and `raw` turns off stripping and `~` expansion.
    """

    def take(name: str, typed: list[Any]) -> Any:
        if len(typed) > 1:
            raise BadInputError(
                f"{name}: it is given twice, as {typed[0]!r} and {typed[1]!r}; give only one"
            )
        if typed[0] == "" and not empty:
            raise BadInputError(f"{name}: the value is empty; give one, or omit the option")
        if raw or not isinstance(typed[0], str):
            return typed[0]
        return expand_home(typed[0])

    return _make_option(take, names, raw, **rest)


def param_option(example: str) -> Decorator:
    """Create `--param`, which sets a parameter of an algorithm."""
    help = f"Set a parameter of an algorithm, such as {example}. May be repeated."
    return click.option("--param", multiple=True, metavar="NAME=VALUE", help=help)


def property_option(help: str) -> Decorator:
    """Create `--property`, which gives the nodes their values of a property."""
    return list_option("--property", "properties", metavar="NAME=VALUES", help=help)


def json_option(help: str) -> Decorator:
    """Create `--json`, whose value is a stream to standard output, or None.

    Everything else, including what algorithms print in any process, is redirected to standard
    error.
    """

    def reserve(context: click.Context, _option: click.Parameter, wanted: bool) -> TextIO | None:
        if not wanted or context.resilient_parsing:
            return None
        sys.stdout.flush()
        ours = os.fdopen(os.dup(1), "w", encoding=sys.stdout.encoding, errors=sys.stdout.errors)
        os.dup2(2, 1)

        @context.call_on_close
        def give_back() -> None:
            sys.stdout.flush()
            os.dup2(ours.fileno(), 1)
            ours.close()

        return ours

    return click.option("--json", "as_json", is_flag=True, callback=reserve, help=help)


def run_options(*names: str) -> Decorator:
    """Create the flags of these `RUN_OPTIONS`, in this order."""

    def decorate(command: Callable[..., Any]) -> Callable[..., Any]:
        for name in reversed(names):
            option = RUN_OPTIONS[name]
            if option.flag:
                command = _make_flag(name, option.flag, option.default)(command)
        return command

    return decorate


def _make_flag(name: str, flag: Flag, default: object) -> Decorator:
    """Create one flag. Its default is only shown, since a profile may replace it."""
    names = (*flag.names.split(), name)
    rest: dict[str, Any] = {"help": flag.help, "hidden": flag.is_hidden}
    if default := flag.default or default:
        rest["help"] += f"  [default: {default}]"
    if flag.metavar:
        rest["metavar"] = flag.metavar
    match flag.kind:
        case "one":
            return one_option(*names, empty=flag.may_be_empty, **rest)
        case "list":
            return list_option(*names, **rest)
        case "repeated":
            return click.option(*names, multiple=True, **rest)
        case "switch":
            return click.option(*names, is_flag=True, **rest)
        case "json":
            return json_option(flag.help)
        case _:
            assert_never(flag.kind)


def given_options(options: dict[str, Any]) -> dict[str, Any]:
    """Return the options that were given, including those given as an empty string."""
    return {name: value for name, value in options.items() if value not in (None, (), False)}


def was_typed(option: str) -> bool:
    """Return whether an option of the current command was on the command line."""
    return click.get_current_context().get_parameter_source(option) is ParameterSource.COMMANDLINE
