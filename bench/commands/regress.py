"""Declare `regress`, the gate on message counts."""

import sys
from typing import Any

import click

from bench._support.host.limited_prints import limit_prints
from bench._support.progress_clock import progress_by_clock
from bench.commands.click_option_types import json_option, list_option, one_option
from bench.errors import BadInputError


@click.command(short_help="Gate message complexity on a baseline, a budget or claims.")
@list_option(
    "-a", "--algorithms", help="Names from `list`, file.py[:Class] or ./program.  [default: all]"
)
@one_option(
    "--baseline",
    metavar="FILE",
    help="File of message counts to compare with.  [default: results/baseline.json, if it exists]",
)
@click.option("--update", is_flag=True, help="Write the measured counts to the baseline.")
@one_option(
    "--max-messages",
    metavar="FORMULA",
    help="Fail if a fault-free election sends more messages than this formula, such as '3n log n'.",
)
@one_option(
    "--because", metavar="REASON", help="Let --update raise counts or record a known failure."
)
@one_option(
    "--show",
    metavar="CASE",
    help="Print one election of CASE, from the baseline's commit and from the current code.",
)
@one_option(
    "--history",
    metavar="RANGE",
    help="Measure a range of commits, such as v1.0..HEAD, and name the first that is worse.",
)
@one_option(
    "--plot", metavar="FILE", help="With --history, plot messages by commit: .svg, .png or .pdf."
)
@one_option("--junit", help="Also write JUnit XML to this file.")
@one_option("--bench-json", metavar="FILE", help="Also write JSON for github-action-benchmark.")
@one_option("--markdown", empty=True, help="Also append the verdict and its table to this file.")
@json_option("Print the verdict and all cases as a JSON object.")
@click.option("-q", "--quiet", is_flag=True, help="Print only algorithms that fail or changed.")
@click.option("-v", "--verbose", is_flag=True, help="Print every case, and how counts grow with n.")
@click.option(
    "-x", "--exitfirst", "exit_first", is_flag=True, help="Stop at the first case that fails."
)
@progress_by_clock()
@limit_prints()
def regress(history: str | None = None, plot: str | None = None, **given: Any) -> None:
    """Fail if an algorithm sends more messages than its baseline, budget or claims allow.

    A case is one kind of election at one size. The last line is PASS (exit code 0), FAIL (1), or
    INCONCLUSIVE: if the baseline lacks an algorithm (2), or the machine stalled in every attempt at
    some case (3).

    Example: election-bench regress -a mine.py --update
    """
    if history is not None:
        from bench.regress.history.main import run_history

        sys.exit(run_history(history, plot=plot, **given))
    if plot is not None:
        raise BadInputError("--plot: this draws the commits of --history; give both")
    from bench.regress.main import run_and_judge

    sys.exit(run_and_judge(**given))
