"""Wrap the lines of `verify`, and write the files of its counterexamples."""

from collections.abc import Callable
from pathlib import Path
from textwrap import fill

from bench._support.shared_paths import share_text
from bench.trial.events import Log
from bench.trial.scenario import Scenario
from bench.verify.options import VerifyOptions

LINE_WIDTH = 80  # of the output; commands to copy are never folded
INDENT = "      "  # of all lines about a system but the first
Write = Callable[[str], None]


def fold(text: str) -> str:
    """Wrap a sentence to the width of a terminal."""
    return fill(
        text,
        LINE_WIDTH,
        subsequent_indent=INDENT,
        break_long_words=False,
        break_on_hyphens=False,
    )


def draw_counterexample(options: VerifyOptions, log: Log, text: str) -> list[str]:
    """Save a counterexample, and return the lines that say where, or why not.

    Call it before printing, because a reader such as `head` may then end the command.
    """
    try:
        return save_files(log, options.out / choose_stem(options, log.scenario), text)
    except OSError as error:
        reason = f"cannot write to {str(options.out)!r} ({error.strerror})"
        return [f"not drawn: {reason}; choose a directory with --out"]


def choose_stem(options: VerifyOptions, scenario: Scenario) -> str:
    """Return a unique stem for the files of a counterexample."""
    _, _, algorithm = scenario.algorithm.rpartition(":")
    name = f"{Path(algorithm).name}-n{scenario.n}"
    if name in options.written:
        name += f"-{len(options.written) + 1}"
    options.written.add(name)
    return name


def save_files(log: Log, stem: Path, text: str) -> list[str]:
    """Write a counterexample as text, as a diagram, and as a page to step through.

    Returns the lines that name the last two.
    """
    from bench.trace.print_or_export import save

    stem.parent.mkdir(parents=True, exist_ok=True)
    # Not `with_suffix`: the name of a program may have a dot
    Path(f"{stem}.txt").write_text(share_text(text), encoding="utf-8")
    drawn = {".svg": "drawn", ".html": "to step through"}
    for suffix in drawn:
        save(log, Path(f"{stem}{suffix}"))
    return [f"{meaning}: {stem}{suffix}" for suffix, meaning in drawn.items()]
