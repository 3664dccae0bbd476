"""The help of every command: grouped by task, with named values, defaults and an example."""

import re
from pathlib import Path

import click
import pytest

from bench.cli import cli
from bench.runs.options.settings import choose_settings
from tests.helpers.commands import bench


def list_help_records(name: str) -> list[tuple[click.Option, str, str]]:
    """Return each visible option of a command that takes a value, with the two columns of its help."""
    command = cli.commands[name]
    context = click.Context(command, info_name=name)
    options = [option for option in command.params if isinstance(option, click.Option) and not option.is_flag]
    return [(option, *record) for option in options if (record := option.get_help_record(context))]


def test_without_a_command_all_are_listed_by_task_with_run_first() -> None:
    text = bench(code=2).stderr
    _, _, tasks = text.partition("\nBenchmark:\n")
    listed = re.findall(r"^  ([a-z]+)  +[A-Z]", tasks, re.MULTILINE)
    assert listed[0] == "run"
    assert sorted(listed) == sorted(cli.commands)
    assert "Example: election-bench" in text
    assert Path(text.partition("The manual: ")[2].strip()).name == "index.md"


@pytest.mark.parametrize("name", cli.commands)
def test_help_has_an_example(name: str) -> None:
    command = cli.commands[name]
    text = command.get_help(click.Context(command, info_name=name, terminal_width=100))
    assert "Example: " in text


@pytest.mark.parametrize("name", cli.commands)
def test_values_have_names(name: str) -> None:
    assert [usage for _, usage, _ in list_help_records(name) if re.search(r"TEXT|INTEGER|FLOAT", usage)] == []


@pytest.mark.parametrize("name", cli.commands)
def test_defaults_are_shown(name: str) -> None:
    for option, usage, text in list_help_records(name):
        default = option.default[0] if isinstance(option.default, list) else option.default
        if isinstance(default, str | int | float) and default != "":
            assert f"[default: {default}" in text, usage
        assert text.count("[default: ") <= 1, usage


def test_the_defaults_that_run_shows_are_those_of_its_settings() -> None:
    shown = {option.name: text for option, _, text in list_help_records("run")}
    usual = choose_settings({"algorithms": "raft", "faults": "leader-crash"}, "")
    for name in ("engine", "seed", "ids", "initiators", "topology", "detector", "horizon", "delta", "latency", "clock"):
        assert f"[default: {getattr(usual, name)}]" in shown[name]
