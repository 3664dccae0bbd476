"""End a check with its verdict: one line, and a JSON object if that is requested."""

import json
from typing import TextIO

import click

from bench._support.host.limited_prints import end_print_limit
from bench._support.host.platforms import HAS_FORK, NEEDS_FORK
from bench._support.text_files import escape_controls
from bench._support.verdict import Decision, Verdict

EXIT_CODES = {Decision.PASS: 0, Decision.FAIL: 1, Decision.INCONCLUSIVE: 3, Decision.ERROR: 3}


def note_missing_parity(verdict: Verdict) -> Verdict:
    """Add to a verdict that no count was checked on real processes, if this system has none."""
    if HAS_FORK:
        return verdict
    return Verdict(verdict.outcome, f"{verdict.reason}; parity was not checked: {NEEDS_FORK}")


def conclude(verdict: Verdict, as_json: TextIO | None, **details: object) -> int:
    """Print a verdict, write it with its `details` to `as_json`, and return the exit code."""
    end_print_limit()
    if as_json is not None:
        print(json.dumps({**verdict.as_json(), **details}), file=as_json, flush=True)
    click.echo(escape_controls(verdict.format_line()).replace("\n", " "))
    return EXIT_CODES[verdict.outcome]
