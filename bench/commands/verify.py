"""Declare `verify`, the model checker and the conformance checks."""

import sys
from functools import partial
from typing import Any, TextIO

import click

from bench._support.host.limited_prints import end_print_limit, limit_prints
from bench._support.progress_clock import progress_by_clock
from bench.commands.click_option_types import (
    json_option,
    list_option,
    one_option,
    param_option,
    property_option,
    was_typed,
)
from bench.commands.help_format import SectionedCommand
from bench.errors import BadInputError, reading

budget_option = partial(one_option, default="0")


@click.command(
    cls=SectionedCommand,
    groups={"ids": "The election", "hunt": "The search", "name": "Conformance"},
    short_help="Model-check safety and liveness in a small system.",
)
@list_option(
    "-a", "--algorithms", help="Names from `list`, file.py[:Class] or ./program.  [default: all]"
)
@list_option("-n", "--nodes", default="3", help="Cluster sizes; without it, 4 and 5 are sampled.")
@budget_option("--crashes", default="1", help="Allow up to N crashes, at any step.")
@budget_option("--recoveries", help="Allow up to N restarts of crashed nodes.")
@budget_option("--losses", help="Allow up to N lost messages.")
@budget_option("--duplicates", help="Allow up to N duplicated messages.")
@budget_option("--isolations", help="Isolate up to N nodes from any step on; checks only safety.")
@budget_option("--early-timers", help="Let up to N timers fire while messages are in flight.")
@click.option("--late-timers", is_flag=True, help="Like --early-timers, but with no limit.")
@one_option(
    "-o", "--out", metavar="DIR", default="results/witness", help="Where counterexamples are saved."
)
@json_option("Print the verdict and its details as a JSON object.")
@list_option("--ids", default="all", help="The nodes' ids: all (every order), or as in run.")
@list_option(
    "--initiators", default="any", help="Which nodes start: any (every set), or as in run."
)
@one_option(
    "--topology", default="all", help="The graph: all (every one, up to 5 nodes), or as in run."
)
@param_option("bully.coordinator=lower")
@property_option("Fix the values of a node property, as in run.  [default: every order, with ties]")
@budget_option("--draws", default="1", help="Vary the first N random numbers of each node.")
@one_option("--hunt", metavar="N", help="Try N random executions instead of searching all.")
@one_option(
    "--timelines",
    metavar="N",
    help="Also simulate N random timelines of faults; 0 for none.  [default: 5000]",
)
@one_option("-s", "--seed", default="1", help="Seed of all randomness.")
@one_option("--epochs", help="Search up to N terms.  [default: 2 with --late-timers]")
@one_option(
    "--limit",
    metavar="N",
    help="Give up after N states.  [default: 20000000; 100000 with --late-timers]",
)
@one_option("--replay", empty=True, help="Replay these steps of a counterexample.")
@one_option(
    "--conformance",
    "name",
    metavar="ALGORITHM",
    help="Run the conformance suite on one algorithm or a glob of files.",
)
@one_option(
    "-e",
    "--engine",
    type=click.Choice(["simulate", "processes"]),
    help="Engine for --conformance: simulate or processes.  [default: simulate]",
)
@progress_by_clock()
@limit_prints()
def verify(name: str | None, engine: str | None, as_json: TextIO | None, **given: Any) -> None:
    """Model-check that no election has two leaders, and that every execution ends with one.

    A PASS does not rule out split brain between different elections, unless the model declares a
    lease; `run` measures that.

    If it handles failures itself, random timelines of faults follow. A violation is printed and
    drawn as a short counterexample. The last line is PASS (exit code 0), FAIL (1) or
    INCONCLUSIVE (3), with the reason.

    Example: election-bench verify -a chang_roberts -n 4 --crashes 1
    """
    if given["replay"] is not None:
        end_print_limit()  # one execution is short, and prints are how a user debugs it
    typed = [option for option in given if was_typed(option)]
    if name is not None:
        from bench.runs.added_algorithms import find_one_added
        from bench.trial.loader.infer_class_name import add_class_name
        from bench.verify.conformance.main import run_conformance

        if typed:
            flag = typed[0].replace("_", "-")
            raise BadInputError(f"--{flag}: --conformance makes its own elections; leave it out")
        with reading("--conformance"):
            algorithm = find_one_added(name) or add_class_name(name)
            sys.exit(run_conformance(algorithm, engine or "simulate", as_json))
    if engine is not None:
        raise BadInputError("--engine: it belongs to --conformance; leave it out")
    from bench.verify.main import run_verify
    from bench.verify.options import parse_verify_options

    sys.exit(run_verify(parse_verify_options(given | {"typed": typed}), as_json=as_json))
