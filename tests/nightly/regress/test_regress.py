"""The whole gate as a command: on the committed baseline, on a new one, and without a reader."""

import json
import re
import subprocess
import sys
from pathlib import Path
from xml.etree import ElementTree

from tests import ROOT
from tests.helpers.commands import bench
from tests.integration.regress.test_regress import gate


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
    assert len(ElementTree.parse(junit).getroot()) == 1


def test_the_first_update_prints_one_number_of_cases(tmp_path: Path) -> None:
    algorithm = ROOT / "bench/docs/programs/lcr.py"
    command = ("regress", "-a", str(algorithm), "--baseline", str(tmp_path / "baseline.json"))
    [written] = re.findall(r"(\d+) cases", bench(*command, "--update").stdout)
    assert bench(*command).stdout.endswith(f"PASS: {written} cases: {written} unchanged\n")
