"""Commands that run in the test's own process, through click's test runner."""

from click.testing import CliRunner, Result

from bench.cli import cli


def invoke(*words: str) -> Result:
    """Run a command. Its refusal is the result's `exception`."""
    return CliRunner().invoke(cli, words)


def succeed(*words: str) -> Result:
    """Run a command that must exit with 0."""
    done = CliRunner().invoke(cli, words, catch_exceptions=False)
    assert done.exit_code == 0, done.output
    return done
