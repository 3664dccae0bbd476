"""Declare `try`, which injects faults into a user's service."""

import sys
from typing import Any

import click

from bench.commands.click_option_types import json_option, one_option, was_typed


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
    help="Variables with the backend's address; NAME=redis starts one.",
)
@one_option(
    "--leads",
    raw=True,
    empty=True,
    default="",
    metavar="REGEX",
    help=r"A new leader's log line or answer; may capture (?P<term>\d+).",
)
@one_option(
    "--stops",
    raw=True,
    empty=True,
    default="",
    metavar="REGEX",
    help="The log line of a leader that steps down, or of a job's end.",
)
@one_option(
    "--ask",
    empty=True,
    default="",
    metavar="URL|COMMAND",
    help="Poll each replica: the leader answers 200, or COMMAND succeeds.",
)
@one_option(
    "--operation",
    raw=True,
    metavar="REGEX",
    help=r"The log line of an operation; may capture (?P<token>\d+).",
)
@one_option(
    "-f",
    "--faults",
    metavar="NAMES",
    help="Such as basic, or crash,pause,partition.  [default: all]",
)
@one_option(
    "--at-most",
    "--max-failover",
    "at_most",
    metavar="DURATION",
    help="Fail if there is no leader for longer than this.",
)
@one_option(
    "--max-overlap",
    metavar="DURATION",
    help="Fail if two replicas lead, or claim to, for longer than this.",
)
@one_option(
    "--patience",
    "--timeout",
    "patience",
    default="30s",
    metavar="DURATION",
    help="How long to wait for a leader (doubled once) or a step-down.",
)
@one_option(
    "--for",
    "for_",
    metavar="DURATION",
    help="Limit for injection points; under 10s, -f basic.  [default: 10m]",
)
@one_option("--at", metavar="POINT", help="Test only this injection point, as a run printed it.")
@one_option(
    "--config", metavar="FILES", help="Templates to fill in and copy into each replica's {dir}."
)
@one_option("--prepare", metavar="COMMAND", help="Run before the replicas start, as to apply CRDs.")
@one_option("--init", metavar="COMMAND", help="Run once after the first start, until it succeeds.")
@one_option(
    "--after-start", metavar="COMMAND", help="Run after each start of a replica, until it succeeds."
)
@one_option(
    "--as",
    "as_",
    type=click.Choice(["container", "service"]),
    default="container",
    help="Run as PID 1, or as systemd does.",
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

    COMMAND may be a service.toml. Without --leads, --ask and --operation, replicas send a UDP
    datagram to ELECTION_BENCH_ACT for each operation as leader. Placeholders: {id}, {address},
    {dir}, {shared}, {env:NAME}, {peers:PORT}, {peers:TEMPLATE}, {others:TEMPLATE}, {each:TEMPLATE}.
    Exit code 0: PASS, 1: FAIL, 2: bad input or a setup that proves nothing, 3: INCONCLUSIVE.

    Example: election-bench try --through REDIS_URL=redis --leads 'became leader' --stops 'lost' -- python worker.py
    """  # noqa: E501 (a command to copy)
    from bench.services import try_service

    # A service.toml overrides the defaults
    defaults = {name: None for name in ("patience", "as_") if not was_typed(name)}
    sys.exit(try_service(**given | defaults))
