"""Complete the values of options in a shell.

Each function imports its catalogue only when it is called, so that commands start fast.
"""

from collections.abc import Callable, Iterable

import click
from click.shell_completion import CompletionItem

Completer = Callable[[click.Context, click.Parameter, str], list[CompletionItem] | list[str]]


def complete_last_word(typed: str, words: Iterable[str], separators: str = ",") -> list[str]:
    """Return `typed` with its last item completed to each of the `words` that fit."""
    start = max(map(typed.rfind, separators)) + 1
    return [typed[:start] + word for word in words if word.startswith(typed[start:])]


def complete_algorithms(
    context: click.Context, _option: click.Parameter, typed: str
) -> list[CompletionItem]:
    """Complete a list of algorithms, or else the path of a file."""
    from algorithms import ALGORITHMS
    from bench.runs.parse_options import known_names
    from bench.trial.loader.added_files import list_added_files

    takes_systems = context.command.name in ("run", "replay", "trace", "live")
    known = known_names() if takes_systems else [*ALGORITHMS]
    names = complete_last_word(typed, known + [file.stem for file in list_added_files()])
    return [*map(CompletionItem, names)] or [CompletionItem(typed, type="file")]


def complete_faults(_context: click.Context, _option: click.Parameter, typed: str) -> list[str]:
    """Complete a list of faults, which may be joined by `+`."""
    from bench.trial.faults.catalogue import FAULTS

    return complete_last_word(typed, FAULTS, ",+")


def complete_profiles(
    _context: click.Context, _option: click.Parameter, typed: str
) -> list[CompletionItem]:
    """Complete a built-in profile, or else the path of a file."""
    from bench.runs.options.profiles import list_profiles

    names = complete_last_word(typed, list_profiles())
    return [*map(CompletionItem, names)] or [CompletionItem(typed, type="file")]


def complete_engines(_context: click.Context, _option: click.Parameter, typed: str) -> list[str]:
    """Complete an engine."""
    from bench.runs.engine_registry import ENGINES

    return complete_last_word(typed, ENGINES)


def complete_paths(
    _context: click.Context, _option: click.Parameter, typed: str
) -> list[CompletionItem]:
    """Let the shell complete a path."""
    return [CompletionItem(typed, type="file")]


# By the metavar of an option
COMPLETERS: dict[str, Completer] = {
    "ALGORITHM": complete_algorithms,
    "ALGORITHMS": complete_algorithms,
    "FAULTS": complete_faults,
    "PROFILE": complete_profiles,
    "ENGINE": complete_engines,
    "DIR": complete_paths,
    "FILE": complete_paths,
    "PATH": complete_paths,
    "RUN": complete_paths,
}
