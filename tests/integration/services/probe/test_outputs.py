"""The terminal, the exit code, JUnit, Markdown and JSON say the same about a run."""

import io
import json
from inspect import signature
from pathlib import Path
from xml.etree import ElementTree

import pytest
from msgspec.structs import replace

from bench import api
from bench.cli import cli
from bench.errors import BadInputError
from bench.services.probe import main
from bench.services.probe.at_requests.parallel_runner import OUT_OF_TIME, PointResult, ProbeSettings
from bench.services.probe.failover_measurements import FaultFinding, SkippedFault, SplitBrain
from bench.services.probe.fault_names import CLOCK_BACK, CRASH, CUT, PAUSE, SHUTDOWN
from bench.services.probe.injection_points import InjectionPoint, RequestFault, Role
from bench.services.probe.judge_findings import OVERLAP_HINT, judge
from bench.services.probe.result import make_result
from bench.services.workload.program_replicas import Exit
from bench.services.workload.program_spec import Program
from tests.helpers.try_results import LIMITS, NO_EVIDENCE, SOUND

PROGRAM = Program(command=["./manager"], leads="leads")
BOTH = SplitBrain(old=0, new=1, since=3.0, until=4.77, claimed=1.77)
WORKS = replace(SOUND, fault=PAUSE, overlap=1.77, split_brain=BOTH)
SLEEPS = replace(WORKS, split_brain=replace(BOTH, worked=False))
EXITS = replace(SOUND, fault=SHUTDOWN, exits=[Exit(2, 0, "with exit code 1", "password=secret")])
POINT = InjectionPoint(RequestFault.LOST_REPLY, Role.LEADER, "GET")
AT_POINT = replace(WORKS, fault=POINT.fault)
CONFIRMED = PointResult(POINT, [(AT_POINT, judge(AT_POINT, PROGRAM, LIMITS))] * 3)
SEEN_ONCE = PointResult(POINT, [CONFIRMED.judged[0], *[(SOUND, judge(SOUND, PROGRAM, LIMITS))] * 2])
JUNIT_TAGS = {"PASS": [], "FAIL": ["failure"], "INCONCLUSIVE": ["failure"], None: ["skipped"]}


def make_report(found: list[FaultFinding | SkippedFault | PointResult]) -> main.ProbeReport:
    judged = [(it, judge(it, PROGRAM, LIMITS)) for it in found if isinstance(it, FaultFinding)]
    points = [it for it in found if isinstance(it, PointResult)]
    evidence = replace(NO_EVIDENCE, skipped=[it for it in found if isinstance(it, SkippedFault)])
    return main.ProbeReport(ProbeSettings(PROGRAM, 3, {}, LIMITS, end=0), judged, points, evidence)


@pytest.mark.parametrize(
    ("found", "expected", "code"),
    [
        ([SOUND, SkippedFault(CLOCK_BACK, "no libfaketime")], {"partition": "PASS", "clock-back": None}, 0),
        ([SOUND, WORKS], {"pause": "FAIL", "partition": "PASS"}, 1),
        ([EXITS], {"shutdown": "FAIL"}, 1),
        ([SLEEPS, replace(SLEEPS, fault=CRASH)], {"pause": "INCONCLUSIVE", "crash": "INCONCLUSIVE"}, 3),
        ([SkippedFault(CUT, "no replica led; it printed: secret")], {"partition": "INCONCLUSIVE"}, 3),
        ([SOUND, CONFIRMED], {"lost reply": "FAIL", "partition": "PASS"}, 1),
        ([SOUND, SEEN_ONCE], {"partition": "PASS", "lost reply": "INCONCLUSIVE"}, 3),
        ([SOUND, PointResult(POINT, skip_reason=OUT_OF_TIME)], {"partition": "PASS", "requests": "INCONCLUSIVE"}, 3),
    ],
)
def test_all_outputs_agree(found: list, expected: dict, code: int, tmp_path: Path, monkeypatch, capsys) -> None:
    report = make_report(found)
    monkeypatch.setattr(main, "run_probe", lambda _: report)
    junit, markdown, printed = tmp_path / "junit.xml", tmp_path / "summary.md", io.StringIO()
    assert main.try_service(str(junit), str(markdown), as_json=printed, command=["true"], leads="x") == code
    terminal = capsys.readouterr().out
    result = json.loads(printed.getvalue())
    summary = markdown.read_text().splitlines()
    _, _, *rows = ([cell.strip() for cell in line.split("|")[1:-1]] for line in summary if line.startswith("|"))
    suite = ElementTree.parse(junit).getroot()
    tried = make_result(report)

    assert terminal.splitlines()[-1] == summary[0] == f"{result['verdict']}: {result['reason']}"
    assert suite.findtext("system-out", "").splitlines()[0] == summary[0]
    assert (tried.verdict, tried.reason, tried.sound) == (result["verdict"], result["reason"], code == 0)
    assert (suite.get("failures") == "0") == (code == 0)
    assert {it["fault"]: it["verdict"] for it in result["findings"]} == expected
    for entry, case, row in zip(result["findings"], suite.iter("testcase"), rows, strict=True):
        reason = entry["reason"] or ""
        assert entry["fault"] == case.get("name") == row[0]
        assert [it.tag for it in case] == JUNIT_TAGS[entry["verdict"]]
        assert row[-2:] == [reason.replace("\n", " "), entry["verdict"] or "not tested"]
        assert "".join(case.itertext()) == reason
        if reason and "replica" in entry:
            assert f"\n{entry['fault']}: {reason}\n" in terminal
        if entry.get("split_brain_s", 0) > LIMITS.resolution:
            assert row[2] == f"{entry['split_brain_s']:.1f} s"
            assert f" for {row[2]}" in reason
    assert terminal.count(OVERLAP_HINT) == summary.count(OVERLAP_HINT) == (SLEEPS in found)
    assert "secret" not in junit.read_text() + markdown.read_text() + printed.getvalue()


@pytest.mark.parametrize("stall", [0, 0.5])
def test_all_outputs_have_the_caveats_of_a_pass(stall: float, tmp_path: Path, monkeypatch, capsys) -> None:
    found = replace(SOUND, max_stall=stall, routine_exits=[Exit(2, 0, "with exit code 1", "secret", 15)])
    monkeypatch.setattr(main, "run_probe", lambda _: make_report([found]))
    junit, markdown, printed = tmp_path / "junit.xml", tmp_path / "summary.md", io.StringIO()
    assert main.try_service(str(junit), str(markdown), as_json=printed, command=["true"], leads="x") == 0
    for text in (capsys.readouterr().out, junit.read_text(), markdown.read_text(), printed.getvalue()):
        assert "watched for only 5.7 s" in text
        assert "lasted: partition 3.3 s" in text
        assert "A standby exited with exit code 1 after 15.0 s" in text
        assert "secret" not in text
        assert "after stepping down" in text
        assert ("may have been missed" in text) == (stall > 0)


def test_a_pass_says_how_long_the_old_leader_was_watched() -> None:
    crash = replace(SOUND, fault=CRASH, observed=3.4)  # no old leader returns
    report = make_report([crash, SOUND, replace(SOUND, fault=PAUSE, observed=5.0)])
    assert "watched for only 1.7 s" in report.verdict.reason
    assert "watched" not in make_report([crash]).verdict.reason


def test_a_pass_names_the_faults_that_were_not_chosen() -> None:
    trial = ProbeSettings(PROGRAM, 3, {"URL": "redis"}, LIMITS, end=0, faults=(CUT,))
    untested = replace(make_report([SOUND]), trial=trial).verdict.reason.partition("not tested: ")[2].split(", ")
    assert {"crash", "pause", "requests"} <= set(untested)
    assert {"partition", "majority-loss"}.isdisjoint(untested), "it was tested, or does not apply"


def test_a_pass_does_not_deny_an_overlap_that_its_table_shows() -> None:
    report = make_report([replace(SLEEPS, overlap=0.3, max_stall=0.2)])
    assert report.verdict.format_line().startswith("PASS: no overlap above 0.4 s")
    assert make_report([replace(SOUND, max_stall=0.2)]).verdict.reason.startswith("no split brain in")


def test_each_long_option_of_try_is_a_keyword() -> None:
    flags = {flag for it in cli.commands["try"].params for flag in it.opts if flag.startswith("--")}
    keywords = {"--" + name.rstrip("_").replace("_", "-") for name in signature(api.try_service).parameters}
    assert flags - keywords == {"--json"}


def test_try_service_takes_second_names_and_writes_files(tmp_path: Path, monkeypatch) -> None:
    planned = []
    monkeypatch.setattr(main, "run_probe", lambda it: planned.append(it) or make_report([SOUND]))
    files = {name: tmp_path / name for name in ("out", "junit", "markdown")}
    api.try_service("true", leads="x", nodes=4, patience="7s", at_most="2s")
    assert api.try_service("true", leads="x", replicas=4, timeout="7s", max_failover="2s", **files).sound
    first, second = planned
    assert (second.n, second.limits) == (4, first.limits)
    assert all(file.read_text() for file in files.values())


def test_try_service_refuses_both_names_of_an_option() -> None:
    with pytest.raises(BadInputError, match="timeout is another name for patience"):
        api.try_service("true", leads="x", patience="1s", timeout="2s")
