"""The gate as a command and on real processes: its failures, its refusals, and its updates."""

import json
import re
import shlex
import subprocess
import sys
from pathlib import Path
from shutil import copytree, ignore_patterns
from xml.etree import ElementTree

import pytest

from bench.oracle.checked_simulation import CheckedSimulator
from bench.oracle.theorem_check import check_trial
from bench.regress import main as regress
from bench.regress import sampled_gate
from bench.regress.baseline import read_baseline, write_baseline
from bench.regress.exact_cases import make_cases
from bench.regress.exact_checks import check_heartbeats
from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.samples import CountSample
from bench.regress.show_side_by_side import format_side_by_side
from tests import ROOT
from tests.helpers.commands import bench, run_command
from tests.helpers.needs import need


def gate(*words: str, folder: Path = ROOT, ci: str = "") -> subprocess.CompletedProcess[str]:
    return run_command("election-bench", "regress", *words, cwd=folder, environment={"CI": ci})


def test_a_message_sent_twice_fails_the_gate(tmp_path: Path) -> None:
    junit, summary = tmp_path / "gate.xml", tmp_path / "summary.md"
    done = gate("-a", "tests.helpers.nodes:Doubled", "--junit", str(junit), "--markdown", str(summary), "-qx")
    assert done.returncode == 1
    assert (
        "FAIL tests.helpers.nodes:Doubled all n=2: Election: 6 sent, 3 by the theorem, +100.0 %, "
        "in an election of 2 nodes in which all nodes start" in done.stdout
    )
    assert ElementTree.parse(junit).getroot().get("failures") == "1"
    see = next(line for line in summary.read_text().splitlines() if line.startswith("See it: "))
    shown = gate(*shlex.split(see.strip("`").partition(" regress ")[2]))
    assert "node 1 sends Election" in shown.stdout, "also if the baseline does not have the case"
    assert (
        "| tests.helpers.nodes:Doubled all n=2 | — | 10 | Election: 6 sent, 3 by the theorem, +100.0 %"
        in summary.read_text()
    )


def test_an_election_is_shown_from_its_first_difference(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    need("git")
    monkeypatch.setenv("COLUMNS", "160")
    source = (ROOT / "algorithms/ring/chang_roberts.py").read_text()
    file, baseline = tmp_path / "shown_ring.py", tmp_path / "baseline.json"
    file.write_text(source)
    baseline.write_text("{}")
    for words in ("init -q", "add .", "-c user.name=a -c user.email=a@example.org commit -qm first"):
        subprocess.run(["git", *words.split()], cwd=tmp_path, check=True)
    file.write_text(re.sub(r"( +self.send\(NEXT, Leader\(.*\n)", r"\1\1", source))
    shown = list(format_side_by_side(f"{file}:ChangRoberts", " all n=32", baseline))
    assert re.match(r"\.\.\. \d{3} events alike", shown[2])
    assert "more events" in shown[-1]
    assert [line[79:].count("sends Leader") - line[:79].count("sends Leader") for line in shown[3:7]] == [0, 0, 0, 1]


def test_bad_input_gets_one_line(tmp_path: Path) -> None:
    broken, missing = tmp_path / "broken.json", tmp_path / "missing.json"
    broken.write_text("{")
    for words, ci, says in (
        (("-a", "rign"), "", "--algorithms: no algorithm 'rign'; did you mean 'ring'?"),
        (("-a", "ring", "--baseline", str(broken)), "", "--baseline: "),
        (
            ("-a", "ring", "--baseline", str(missing)),
            "",
            f"--baseline: there is no file {str(missing)!r}; --update writes",
        ),
        (("-a", "ring", "--update", "-x"), "", "--update: "),
        (("-a", "ring", "--because", "so"), "", "--because: "),
        (("--show", "ring never n=4"), "", "--show: there is no case 'ring never n=4'"),
    ):
        done = gate(*words, ci=ci)
        assert done.returncode == 2, words
        assert len(done.stderr.splitlines()) == 1
        assert says in done.stderr


def test_without_a_baseline_it_fails_in_ci(tmp_path: Path) -> None:
    refused = gate("-a", "omega", "-q", folder=tmp_path, ci="true")
    assert refused.returncode == 2
    assert "there is no file 'results/baseline.json'; --update writes one" in refused.stderr
    assert list(tmp_path.iterdir()) == []


@pytest.fixture
def one_sampled_case(monkeypatch: pytest.MonkeyPatch) -> None:
    """Gate in this process, with one sampled case and no search for worst cases."""
    monkeypatch.setattr(sampled_gate, "list_cases", lambda name, _: [SampledCase(name, 5, "none")])
    monkeypatch.setattr("bench.regress.worst_cases.WORST_SIZES", ())
    monkeypatch.setattr("bench.regress.gate.map_parallel", map)
    monkeypatch.setattr("bench.regress.baseline_update.list_unreached", lambda name, cases: [])


@pytest.mark.usefixtures("one_sampled_case")
def test_what_got_worse_needs_a_word(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "baseline.json"
    write_baseline(path, {"omega heartbeats n=5": 160, "omega odd n=7": 3, "ring all n=4": 8})
    words = ("omega", str(path), True, None, None, None, True, False)
    assert regress.run_and_judge(*words) == 1
    said = capsys.readouterr().out
    assert "WORSE omega heartbeats n=5: 160 -> 200, +25.0 %" in said
    assert re.search("1 case got worse.*--update --because", said)
    assert regress.run_and_judge(*words, because="each node now says so twice") == 0
    entries = read_baseline(path).entries
    assert (
        entries["omega rose because"]
        == "each node now says so twice (worst: heartbeats n=5: 160 -> 200 messages, +25.0 %)"
    )
    assert entries["omega heartbeats n=5"] == 200
    assert entries["ring all n=4"] == 8
    assert "omega odd n=7" not in entries
    assert isinstance(entries["omega under none n=5"], CountSample)


@pytest.mark.usefixtures("one_sampled_case")
def test_a_baseline_of_an_earlier_version_still_fits(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    old = tmp_path / "old.json"
    old.write_text('{"omega heartbeats n=5": 160, "omega slow:node=0,factor=20 perfect all n=4": 9, "ring all n=4": 8}')
    assert regress.run_and_judge("omega", str(old), False, None, None, None, True, False) == 1
    said = capsys.readouterr().out
    assert "WORSE omega heartbeats n=5: 160 -> 200, +25.0 %" in said
    assert "slow:node" not in said
    assert "has only cases from before 0.5.0 of 'omega'; record" in said


DOUBLE_NEWS = """
from msgspec.structs import replace
from bench.regress.exact_checks import check_recovery
from bench.regress.process_parity import repeat_on_processes
from bench.engines.processes.launcher_client import LauncherClient

((result, scenario),) = check_recovery("chang_roberts")
scenario = replace(scenario, delta=30.0)  # so that a busy machine does not count as stalled
with LauncherClient(("chang_roberts",)) as engine:
    print(*repeat_on_processes(engine, scenario, result.counts))
"""


@pytest.mark.nightly
def test_real_nodes_that_hear_of_a_return_twice_are_seen(tmp_path: Path) -> None:
    for part in ("algorithms", "bench"):
        copytree(ROOT / part, tmp_path / part, ignore=ignore_patterns("docs", "__pycache__"))
    attempt = tmp_path / "bench" / "engines" / "processes" / "node" / "suspicions.py"
    (line,) = (line for line in attempt.read_text().splitlines(keepends=True) if "node.on_trust(" in line)
    attempt.write_text(attempt.read_text().replace(line, line + line))
    said = subprocess.run([sys.executable, "-c", DOUBLE_NEWS], cwd=tmp_path, capture_output=True, text=True).stdout
    assert said == "Newer: 2 sent, 1 in simulation\n"


def test_heartbeats_cost_what_the_theorem_says() -> None:
    found = {
        result.name: (result.messages, result.wrong) for result in check_heartbeats("omega") if "n=5" in result.name
    }
    assert found == {" heartbeats n=5": (200, []), "[senders=leader] heartbeats n=5": (40, [])}


def test_draws_that_the_theorem_cannot_replay_fail_the_case() -> None:
    scenarios = [it for _, it in make_cases("tests.helpers.nodes:SpeaksTwice") if it.n < 33]
    checked = [check_trial(CheckedSimulator(), scenario).wrong for scenario in scenarios]
    assert sum(map(bool, checked)) > 60
    assert any(wrong[0].endswith("and not enough numbers drawn") for wrong in checked if wrong)


@pytest.mark.nightly
def test_an_algorithm_passes_against_the_committed_baseline(tmp_path: Path) -> None:
    junit, counts = tmp_path / "gate.xml", tmp_path / "counts.json"
    done = gate("-a", "chang_roberts", "--junit", str(junit), "--bench-json", str(counts), "-v")
    assert done.returncode == 0, done.stdout
    assert "ok   chang_roberts worst n=16: 152 messages" in done.stdout
    suite = ElementTree.parse(junit).getroot()
    assert suite.get("failures") == "0"
    assert int(suite.get("tests", "0")) == len(suite.findall("testcase")) > 90
    entries = {entry["name"]: entry for entry in json.loads(counts.read_text())}
    assert entries["chang_roberts best n=16"] == {"name": "chang_roberts best n=16", "unit": "messages", "value": 47}


@pytest.mark.nightly
def test_files_are_written_though_nobody_reads_what_is_printed(tmp_path: Path) -> None:
    junit = tmp_path / "gate.xml"
    command = [
        sys.executable,
        "-m",
        "bench",
        "regress",
        "-a",
        "tests.helpers.nodes:Doubled",
        "-x",
        "--junit",
        str(junit),
    ]
    with subprocess.Popen(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as running:
        assert running.stdout is not None
        running.stdout.close()
    assert len(ElementTree.parse(junit).findall("testcase")) == 1


@pytest.mark.nightly
def test_the_first_update_prints_one_number_of_cases(tmp_path: Path) -> None:
    algorithm = ROOT / "bench/docs/programs/lcr.py"
    command = ("regress", "-a", str(algorithm), "--baseline", str(tmp_path / "baseline.json"))
    [written] = re.findall(r"(\d+) cases", bench(*command, "--update").stdout)
    assert bench(*command).stdout.endswith(f"PASS: {written} cases: {written} unchanged\n")
