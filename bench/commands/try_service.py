"""Declare `try`, which injects faults into a user's service."""

import sys
from functools import partial
from typing import Any

import click

from bench.commands.click_option_types import json_option, one_option, was_typed

time_option = partial(one_option, metavar="DURATION")
command_option = partial(one_option, metavar="COMMAND")
pattern_option = partial(one_option, raw=True, empty=True, default="", metavar="REGEX")


@click.command(
    "try",
    short_help="Test an unmodified service for split brain and failover.",
    context_settings={"allow_interspersed_args": False},
)
@one_option(
    "-n",
    "--nodes",
    "--replicas",
    "nodes",
    type=int,
    default=3,
    metavar="N",
    help="Number of replicas.",
)
@one_option(
    "--through",
    metavar="VARIABLES",
    help="Environment variables from which the program reads its backend's address. With "
    "NAME=redis, try starts that backend.",
)
@pattern_option(
    "--leads",
    help=r"Matches a new leader's log line, or its answer to --ask. May capture (?P<term>\d+).",
)
@pattern_option("--stops", help="Matches the log line of a leader that steps down or ends a job.")
@one_option(
    "--ask",
    empty=True,
    default="",
    metavar="URL|COMMAND",
    help="Poll each replica. It leads while URL answers 200, or while COMMAND succeeds.",
)
@one_option(
    "--operation",
    raw=True,
    metavar="REGEX",
    help=r"Matches the log line of each piece of a leader's work. May capture (?P<token>\d+).",
)
@one_option(
    "-f",
    "--faults",
    metavar="NAMES",
    help="Faults to inject, such as basic or crash,pause,partition.  [default: all]",
)
@time_option(
    "--at-most",
    "--max-failover",
    "at_most",
    help="Fail if there is no leader for longer than this.",
)
@time_option("--max-overlap", help="Fail if two replicas lead, or claim to, for longer than this.")
@time_option(
    "--patience",
    "--timeout",
    "patience",
    default="30s",
    help="Time to wait for an old leader to step down, or for a client to time out. "
    "A new leader gets twice as long to appear.",
)
@time_option(
    "--for",
    "for_",
    help="Time budget for injection points: faults at single requests to the backend. Below 10 s, "
    "only the basic faults run.  [default: 10m]",
)
@one_option("--at", metavar="POINT", help="Test only this injection point, copied from a report.")
@one_option(
    "--config", metavar="FILES", help="Templates to fill in and copy into each replica's {dir}."
)
@command_option("--prepare", help="Run this before the replicas start, for example to apply CRDs.")
@command_option("--init", help="Run this after the first replica starts, until it succeeds once.")
@command_option("--after-start", help="Run this after each start of a replica, until it succeeds.")
@one_option(
    "--as",
    "as_",
    type=click.Choice(["container", "service"]),
    default="container",
    help="Run each replica as PID 1 of a container, or as an ordinary service, as under systemd.",
)
@one_option("-o", "--out", metavar="FILE", help="Write the timeline of faults and leaders as CSV.")
@json_option("Print the result as JSON, and all else to standard error.")
@one_option("--junit", metavar="FILE", help="Also write JUnit XML to this file.")
@one_option(
    "--markdown", empty=True, metavar="FILE", help="Also append the verdict and table to this file."
)
@click.argument("command", nargs=-1, required=True, type=click.UNPROCESSED)
def try_(**given: Any) -> None:
    """Run replicas of COMMAND, inject faults, and check for split brain and failover.

    COMMAND may also be a service.toml. Say how to recognise the leader with --leads, --ask or
    --operation. Otherwise the leader must send a UDP datagram to $ELECTION_BENCH_ACT for each piece
    of work. COMMAND may contain the placeholders {id}, {address}, {dir}, {shared}, {env:NAME},
    {peers:PORT}, {peers:TEMPLATE}, {others:TEMPLATE} and {each:TEMPLATE}. The exit code is 0 for
    PASS, 1 for FAIL, 2 for bad input or a setup that proves nothing, and 3 for INCONCLUSIVE.

    Example: election-bench try --through REDIS_URL=redis --leads 'became leader' --stops 'lost' -- python worker.py
    """  # noqa: E501 (a command to copy)
    from bench.services import try_service

    # A service.toml overrides the defaults
    defaults = {name: None for name in ("patience", "as_") if not was_typed(name)}
    sys.exit(try_service(**given | defaults))
