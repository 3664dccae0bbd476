"""The tables of `list`, on a terminal and as JSON."""

import json

import pytest

from bench import services
from bench._support import text_tables
from bench.commands.catalogue import print_catalogue
from bench.runs.options.profiles import list_profiles
from bench.trial.faults.catalogue import FAULTS
from bench.trial.faults.parser import SYNONYMS, format_joined, parse_faults
from tests.helpers.commands import bench

INSTALL = "python -m pip install redis && apt install redis-server  # 7 MB"


def test_faults_begin_with_examples_that_run_and_end_with_those_of_real_systems(capsys, tmp_path):
    print_catalogue("faults")
    examples = [line.split()[1] for line in capsys.readouterr().out.splitlines()[1:7]]
    options = ["-a", "raft", "-n", "3", "-t", "1", "-e", "simulate", "--delta", "50ms", "--no-report"]
    bench("run", "--profile", "pipes", *options, "-f", ",".join(examples), "-o", str(tmp_path / "run"))
    print_catalogue("faults", as_json=True)
    is_only_real = ["algorithms" not in it["applies_to"] for it in json.loads(capsys.readouterr().out)]
    assert is_only_real == sorted(is_only_real)


@pytest.mark.parametrize("width", [40, 80, 150, 250])
def test_a_narrow_terminal_cuts_no_command(
    width: int, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(text_tables, "console", lambda: text_tables.Terminal(width=width))
    monkeypatch.setattr("bench.services.catalogue.missing_dependencies", lambda adapter: {"redis": INSTALL})
    print_catalogue("recipes")
    lines = capsys.readouterr().out.splitlines()
    assert sum(INSTALL in line for line in lines) == len(services.list_recipes())
    assert all(len(line) <= width for line in lines if INSTALL not in line)
    print_catalogue("faults")
    text = capsys.readouterr().out
    assert [kind.syntax for kind in FAULTS.values() if (kind.syntax or "") not in text] == []


@pytest.mark.parametrize(
    ("what", "name"),
    [
        ("algorithms", "chang_roberts"),
        ("parameters", "raft.check_quorum"),
        ("systems", "etcd"),
        ("recipes", "redis-lock"),
        ("faults", "leader-crash"),
        ("profiles", "systems-full"),
        ("engines", "processes"),
    ],
)
def test_json_and_the_table_have_one_row_for_each_name(
    what: str, name: str, capsys: pytest.CaptureFixture[str]
) -> None:
    print_catalogue(what, as_json=True)
    names = [record["name"] for record in json.loads(capsys.readouterr().out)]
    assert name in names
    assert len(set(names)) == len(names)
    print_catalogue(what, markdown=True)
    assert len(capsys.readouterr().out.splitlines()) == 2 + len(names)


def test_a_profile_is_listed_with_the_sizes_and_faults_of_all_its_grids() -> None:
    records = {record["name"]: record for record in json.loads(bench("list", "profiles", "--json").stdout)}
    assert list(records) == list_profiles()
    assert records["raft-paper"]["sizes"] == [5, 9]
    assert {"leader-crash", "write", "delay"} <= set(records["raft-paper"]["faults"])
    assert "Raft paper" in records["raft-paper"]["description"]


@pytest.mark.parametrize("missing", [{}, {"redis": INSTALL}])
def test_what_is_missing_is_not_called_installed(
    missing: dict[str, str], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(text_tables, "console", lambda: text_tables.Terminal(width=80))
    monkeypatch.setattr("bench.services.catalogue.missing_dependencies", lambda adapter: missing)
    print_catalogue("recipes")
    lines = {line.strip() for line in capsys.readouterr().out.splitlines() if "install" in line.partition(":")[0]}
    assert lines == ({"installed: no", f"to install: {INSTALL}"} if missing else {"installed: yes"})
    print_catalogue("recipes", as_json=True)
    first = json.loads(capsys.readouterr().out)[0]
    assert (first["installed"], first["install"]) == (not missing, missing.get("redis"))


def test_records_have_no_empty_lines(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setattr(text_tables, "console", lambda: text_tables.Terminal(width=20))
    text_tables.print_rows(("what", "ours", "ratio"), [("one hop of a ring", "9 ms", "")])
    assert capsys.readouterr().out.splitlines() == ["one hop of a ring", "  ours: 9 ms"]


def test_a_quick_calibration_measures_only_delta() -> None:
    (row,) = json.loads(bench("calibrate", "-n", "2", "--quick", "--json").stdout)
    assert row["what"] == "δ for 2 nodes"
    assert float(row["ours"].removesuffix(" ms")) > 0


@pytest.mark.parametrize(
    ("typed", "stored"),
    [
        ("partition", "partition:leader-alone"),
        ("partition:for=2s", "partition:leader-alone,for=2s"),
        ("partition:halves", "partition:halves"),
        ("pause+loss:0.1", "pause:leader+loss:0.1"),
    ],
)
def test_the_default_of_a_fault_is_stored_explicitly(typed: str, stored: str) -> None:
    assert [*map(format_joined, parse_faults(typed))] == [stored]


def test_each_synonym_suggests_a_fault_that_exists() -> None:
    assert {it.partition(":")[0] for it in SYNONYMS.values()} <= FAULTS.keys()
    assert SYNONYMS.keys().isdisjoint(FAULTS)
