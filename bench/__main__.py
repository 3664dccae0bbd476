"""Run a command, and end with its exit code."""

import gc
import sys
from contextlib import ExitStack, suppress

from bench._support.host.guard import guard_command
from bench._support.process_setup import handle_termination, interrupt, set_up_process
from bench.commands.exit_codes import (
    DISK_ERRNOS,
    classify_error,
    discard_stdout,
    format_usage_error,
)


def main() -> None:
    """Run `election-bench`. No traceback reaches the user."""
    set_up_process()
    with ExitStack() as end:
        try:
            handle_termination(interrupt)
            end.enter_context(guard_command())
            sys.exit(run_cli())
        except KeyboardInterrupt:
            print("election-bench: interrupted", file=sys.stderr)
            sys.exit(130)
        except (EOFError, ImportError, OSError) as error:  # before a command could begin
            code, reason = classify_error(error)
            print(f"election-bench: {reason}", file=sys.stderr)
            sys.exit(code)
        finally:
            # Otherwise Python collects garbage at exit, which cost each command 16 to 40 ms
            gc.freeze()


def run_cli() -> int:
    """Run the command, print its error if it fails, and return the exit code."""
    import click

    from bench._support.shell_commands import format_invocation
    from bench.cli import cli

    try:
        code = cli.main(
            prog_name=format_invocation(),
            complete_var="_ELECTION_BENCH_COMPLETE",
            standalone_mode=False,
            windows_expand_args=False,  # --conformance expands its own pattern
        )
        return code or 0
    except click.Abort as abort:
        # Click turns every EOFError into Abort, as it does an interrupt
        if not isinstance(abort.__cause__, EOFError):
            raise KeyboardInterrupt from None
        code, reason = classify_error(abort.__cause__)
    except click.ClickException as error:
        code = 2
        reason = format_usage_error(error.format_message(), getattr(error, "ctx", None))
    except Exception as error:
        code, reason = classify_error(error)
        if isinstance(error, OSError) and error.errno in DISK_ERRNOS:
            discard_stdout()
    click.echo(f"election-bench: {reason}", err=True)
    # The verdict is lost if standard output is what failed
    with suppress(OSError):
        print_verdict_of_error(code, reason, sys.argv[1:])
    return code


def print_verdict_of_error(code: int, reason: str, arguments: list[str]) -> None:
    """End a command that has a verdict with one, although an exception has ended it.

    That tells an internal error from INCONCLUSIVE, which has the same exit code.
    """
    import json

    import click

    from bench._support.verdict import Decision, Verdict
    from bench.cli import VERDICT_COMMANDS

    outcome = {1: Decision.FAIL, 3: Decision.ERROR}.get(code)
    command = VERDICT_COMMANDS.get(arguments[0]) if arguments else None
    if outcome is None or command is None:
        return
    verdict = Verdict(outcome, " ".join(reason.splitlines()))
    # A `--json` among the arguments of the program that `try` starts does not count
    context = click.Context(command, resilient_parsing=True, **command.context_settings)
    _, _, given = command.make_parser(context).parse_args(arguments[1:])
    as_json = any("--json" in option.opts for option in given)
    click.echo(verdict.format_line(), err=as_json)
    if as_json:
        click.echo(json.dumps(verdict.as_json()))


if __name__ == "__main__":
    main()
