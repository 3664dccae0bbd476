"""The gate on asyncio programs: its stretched faults, planted regressions, and what it says."""

import json
import re
import shlex
from pathlib import Path

import pytest
from msgspec.structs import replace

from bench.engines.simulate.run_trial import Simulate
from bench.regress import baseline_update, gate, main
from bench.regress.sampled import asyncio_cases
from bench.regress.sampled.grid import list_cases
from bench.regress.sampled.samples import count_once
from bench.regress.show_side_by_side import format_excerpt, list_events
from bench.trial import resolve
from tests import ROOT
from tests.helpers.asyncio_programs import VOTE
from tests.helpers.commands import bench
from tests.helpers.nightly import parametrize

PROGRAMS = ROOT / "bench/docs/programs"
SERVICE = (PROGRAMS / "ballot.py").read_text()
ADAPTER = (PROGRAMS / "measure_ballot.py").read_text()
WITHOUT_KIND = re.sub(r"    (kinds|periodic) = .*\n", "", ADAPTER).partition("    def kind(")[0]
ASK = 'self.send("ask", self.peers)'
SLEEP = "            await asyncio.sleep(BEAT)"
RETRY = f"            elif self.choice == self.host and not self.leader:\n                {ASK}\n{SLEEP}"
HALVED = ("BEAT = 0.05", "BEAT = 0.025")


def edit(source, *replacements):
    for old, new in zip(replacements[::2], replacements[1::2], strict=True):
        assert old in source, old
        source = source.replace(old, new)
    return source


@pytest.fixture
def regress(tmp_path, monkeypatch, capsys):
    """Return a function that gates the manual's service in this process, with the cases that `only` chooses."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(gate, "map_parallel", map)
    monkeypatch.setattr(baseline_update, "list_unreached", lambda name, cases: [])

    def run(*replacements, adapter=ADAPTER, file="adapter.py", update=False, **options):
        Path("ballot.py").write_text(edit(SERVICE, *replacements))
        Path(file).write_text(adapter)
        resolve.refresh()
        code = main.run_and_judge(file, "baseline.json", update, None, None, None, False, False, **options)
        return code, capsys.readouterr().out

    def only(fault, n, **options):
        assert fault in asyncio_cases.ASYNCIO_FAULTS
        monkeypatch.setattr(asyncio_cases, "ASYNCIO_FAULTS", {fault: (n,)})
        monkeypatch.setattr("bench.regress.sampled.grid.list_measured_cases", lambda _: ())
        code, said = run(update=True, **options)
        assert code == 0, said

    run.only = only
    return run


@pytest.fixture
def few_trials(monkeypatch):
    """Run few trials of each case, for tests that need no statistical power."""
    monkeypatch.setattr("bench.regress.sampled.new_samples.MIN_TRIALS", 4)
    monkeypatch.setattr("bench.regress.exact_checks.ASYNCIO_BOUND_TRIALS", 1)


def write_program(folder, *replacements):
    (folder / "ballot.py").write_text(edit(SERVICE, *replacements))
    (folder / "adapter.py").write_text(ADAPTER)
    resolve.refresh()
    return f"{folder / 'adapter.py'}:Ballot"


@parametrize(("beat", "patience"), [(0.05, (0.3, 0.6))], nightly=[(0.002, (0.01, 0.02)), (1, (5, 10))])
def test_each_fault_outlasts_the_timeout(tmp_path, beat, patience):
    name = write_program(tmp_path, "BEAT = 0.05", f"BEAT = {beat}", "(0.3, 0.6)", str(patience))
    cases = [case for case in list_cases(name) if not case.is_measured]
    assert (len(cases), max(case.n for case in cases)) == (13, 8)
    for case in cases:
        execution = Simulate().run(case.scenario(1))
        assert execution.stop == "settled", case.name
        intervals = execution.monitor.intervals
        if case.fault.startswith(("leader-crash", "winner-crash")):
            assert len({it.position for it in intervals}) >= 2, case.name
        elif case.fault.startswith(("crash-recover", "pause", "partition:leader-alone")):
            begin, end = execution.fired[0].time, execution.fired[-1].time
            assert any(begin < it.begin < end for it in intervals), f"{case.name} replaces the leader"


@pytest.mark.nightly
def test_a_service_that_polls_its_clock_is_not_endless(tmp_path):
    poll = "            for _ in range(200):\n                await asyncio.sleep(BEAT / 200)"
    name = write_program(tmp_path, "BEAT = 0.05", "BEAT = 1", "(0.3, 0.6)", "(5, 10)", SLEEP, poll)
    (case,) = (it for it in list_cases(name) if it.fault == "none" and it.n == 8)
    assert count_once(case, 0)["failed"] == 0


def test_a_much_shorter_timeout_still_sees_the_end_of_the_stored_window(tmp_path):
    case = replace(list_cases(write_program(tmp_path))[0], window=20.0)
    assert count_once(case, 0)["failed"] == 0


def test_a_request_on_a_new_connection_has_a_cause_that_its_author_knows():
    counts = count_once(list_cases(VOTE)[0], 0)
    assert [kind for kind in counts if kind.endswith(" after a connect or another TCP event")]
    assert not [kind for kind in counts if "Segment" in kind]


def test_jitter_in_the_period_cannot_move_a_heartbeat_across_the_end_of_a_window(tmp_path):
    assert {round(case.window / 0.05 % 1, 6) for case in list_cases(write_program(tmp_path))} == {0.5}


def test_a_shown_election_reaches_its_fault(tmp_path):
    case = next(it for it in list_cases(write_program(tmp_path)) if it.fault == "leader-crash" and it.n == 8)
    _, skipped, first, *_ = format_excerpt(list_events(case.scenario(0)), 0)
    assert (skipped.endswith("events before the fault"), "crash" in first) == (True, True)


def test_a_shown_election_has_no_segments():
    shown = "\n".join(list_events(list_cases(VOTE)[0].scenario(0)).lines)
    assert (" sends " in shown, "Segment" in shown) == (True, False)


@parametrize(
    ("fault", "n", "change", "says"),
    [("none", 3, (ASK, f"{ASK}; {ASK}"), "WORSE adapter.py:Ballot under none n=3: Ask: ")],
    nightly=[
        ("none", 3, HALVED, "Beat: 96 sent, 48 in the baseline, +100.0 %, mostly in response to a timeout"),
        ("partition:halves,for={4}", 4, (SLEEP, RETRY), "under partition:halves,for=2.4s n=4: Ask: "),
        ("none", 3, ('"term": self.term}', '"term": self.term, "pad": 1}'), "payload bytes of Ask"),
    ],
    ids=["a doubled request", "a halved period", "a retry without back-off", "a new field"],
)
def test_a_regression_in_the_imported_module_fails_and_is_named(regress, fault, n, change, says):
    regress.only(fault, n)
    code, said = regress(*change)
    assert (code, says in said) == (1, True), said


@pytest.mark.nightly
def test_an_adapter_without_kind_is_guarded(regress):
    regress.only("none", 3, adapter=WITHOUT_KIND)
    for change in [HALVED, (ASK, f"{ASK}; {ASK}")]:
        code, said = regress(*change, adapter=WITHOUT_KIND)
        assert (code, "n=3: Data: " in said) == (1, True), said


@pytest.mark.nightly
def test_a_leader_that_resigns_now_and_then_fails(regress):
    regress.only("observe:for={10}", 3)
    beat = 'self.send("beat", self.peers)'
    draw = "random.Random(str((time.monotonic(), self.deadline))).random()"
    code, said = regress(beat, f"{beat}; self.leader = None if {draw} < 0.005 else self.leader")
    assert (code, "nothing fails for a long time" in said) == (1, True), said


@pytest.mark.usefixtures("few_trials")
def test_renames_moved_lines_and_another_port_pass(regress):
    regress.only("leader-crash", 3)
    Path("adapter.py").unlink()
    adapter = edit(ADAPTER, "class Ballot", "class Poll", ".run()", ".serve()")
    changes = ("def run(", "def serve(", "PORT = 9400", "\n\nPORT = 80")
    code, said = regress(*changes, adapter=adapter, file="poll.py")
    assert (code, "PASS: 1 case: 1 unchanged; the baseline has the old names" in said) == (0, True), said


@pytest.mark.nightly
def test_an_edited_timeout_is_compared_under_the_stored_faults_until_an_update(regress):
    def read_stored():
        entries = json.loads(Path("baseline.json").read_text())
        return entries["adapter.py:Ballot is"]["stretch"], [key for key in entries if " under " in key]

    regress.only("pause:leader,for={3}", 3)
    assert read_stored() == (600, ["adapter.py:Ballot under pause:leader,for=1.8s n=3"])
    longer = ("(0.3, 0.6)", "(0.5, 1.0)")
    code, said = regress(*longer, verbose=True)
    assert (code, "for=1.8s" in said, "for=3s" in said) == (0, True, False), said
    assert "has changed from 0.6 s to 1 s; the faults last as long as in baseline.json until you run --update" in said

    assert regress(*longer, ASK, f"{ASK}; {ASK}; {ASK}", update=True)[0] == 1, "a new timeout hides no regression"
    assert regress(*longer, update=True)[0] == 0
    assert read_stored() == (1000, ["adapter.py:Ballot under pause:leader,for=3s n=3"])
    assert regress(*longer) == (0, "PASS: 1 case: 1 unchanged\n")


@pytest.mark.usefixtures("few_trials")
@parametrize("draw", ["random.SystemRandom().random()"], nightly=["uuid.uuid4().int % 1000 / 1000"])
def test_trials_that_do_not_repeat_are_named(regress, draw):
    regress.only("leader-crash", 5)
    assert "repeat" not in regress()[1]
    _, said = regress("import sys", "import sys, uuid", "sleep(BEAT)", f"sleep(BEAT + {draw} / 1000)")
    assert "two runs of the same trial differ" in said


@pytest.mark.nightly
def test_a_program_that_stops_electing_fails_with_its_exception(regress):
    regress.only("leader-crash", 3)
    code, said = regress('message["kind"] == "vote"', 'message["knd"] == "vote"')
    assert (code, "FAIL: 2 cases: 1 broken, 1 worse" in said) == (1, True), said
    assert "a task raised KeyError: 'knd' (ballot.py, line 55)" in said


@pytest.mark.nightly
def test_the_printed_command_repeats_a_safety_violation(regress, tmp_path):
    regress.only("duplicate:0.9", 5)
    code, said = regress("self.votes.add(voter)", "self.votes.add(len(self.votes))")
    assert (code, "two leaders in one election" in said) == (1, True), said
    command = shlex.split(re.search(r"run this election: .*? (run .*)", said)[1])
    done = bench(*command, cwd=tmp_path, code=1)
    assert "two leaders" in done.stdout + done.stderr


@pytest.mark.usefixtures("few_trials")
def test_a_lease_with_two_holders_is_broken(regress):
    lease = '    model = replace(AsyncioNode.model, safety="lease")\n    kinds ='
    regress.only("none", 3)
    code, said = regress(
        adapter=edit(ADAPTER, "import AsyncioNode", "import AsyncioNode, replace", "    kinds =", lease)
    )
    assert (code, "FAIL adapter.py:Ballot lease n=3: safety violation" in said) == (1, True), said


@pytest.mark.nightly
def test_a_budget_is_checked_up_to_eight_nodes(regress):
    regress.only("none", 3)
    code, said = regress(max_messages="10 n^2", verbose=True)
    assert (code, "within budget all random n=8" in said) == (0, True), said
    assert regress(max_messages="n")[0] == 1


@pytest.mark.usefixtures("few_trials")
def test_the_output_has_no_empty_table_and_no_type_that_is_never_sent(regress):
    regress.only("leader-crash", 3)
    renames = ('"ask"', '"bid"', '"vote"', '"okay"')  # as long, so that the bytes stay
    code, said = regress(*renames, adapter=edit(ADAPTER, *renames), verbose=True)
    (note,) = (line for line in said.splitlines() if line.startswith("renamed messages"))
    assert (code, sorted(note.partition(": ")[2].split(", "))) == (0, ["Bid with Ask", "Okay with Vote"])
    assert "messages grow like" not in said
