"""Today's code repeats the run of any release under its stored conditions, and keeps long-past trials apart."""

import shutil

import pytest

from bench.report.compare.compare import compare_runs
from bench.report.compare.comparison import Difference
from bench.report.data.load import load_results
from bench.report.narrative.run_metadata import format_repeat
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.single_trial import rerun_trial
from bench.runs.storage.reader import read_events, read_rows, stored_events
from bench.trial.critical_path.find_path import find_critical_path
from bench.trial.events import decode_events, encode_events
from bench.trial.row import SCHEMA
from tests import ROOT
from tests.helpers.commands import bench
from tests.helpers.in_process import invoke, succeed
from tests.helpers.nightly import parametrize
from tests.helpers.stored_runs import STORED, copy_as_unedited, repeat_run

RUNS = ROOT / "tests" / "stored_runs"
BEFORE_0_5 = RUNS / "old_rules"
LONG_PAST = STORED[: SCHEMA - 2]
NOTICE = "the suite has been corrected since this run"


@parametrize("stored", LONG_PAST[-1:], nightly=LONG_PAST, ids=lambda it: it.name)
def test_compare_is_inconclusive_and_names_the_replay(stored, tmp_path):
    today = repeat_run(stored, tmp_path / "today")
    for runs in ((stored, today), (today, stored)):
        done = invoke("compare", *map(str, runs))
        verdict = done.stdout.splitlines()[-1]
        assert (done.exit_code, verdict.split(":")[0]) == (1, "INCONCLUSIVE")
        assert " replay " in verdict
        assert verdict.endswith(stored.name)


@pytest.mark.nightly
def test_two_long_past_runs_are_compared_only_within_one_schema(tmp_path):
    assert len(compare_runs(STORED[6], STORED[7]).gaps) == 1
    assert not compare_runs(STORED[6], shutil.copytree(STORED[6], tmp_path / "copy")).gaps


@pytest.mark.nightly
@pytest.mark.usefixtures("no_figures")
def test_the_replay_of_a_long_past_run_can_be_compared(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    stored = BEFORE_0_5 / "simulated"
    today = repeat_run(stored, tmp_path / "today")
    verdicts = {it.verdict for it in compare_runs(stored, today).changes}
    assert Difference.CHANGED in verdicts
    assert verdicts.isdisjoint({Difference.WORSE, Difference.BETTER})

    assert succeed("replay", str(stored)).stderr.count(NOTICE) == 1
    replayed = tmp_path / "results" / "latest"
    assert [it.messages for it in read_rows(replayed)] == [it.messages for it in read_rows(today)]
    assert not any("the suite itself" in gap for gap in compare_runs(replayed, today).gaps)


@pytest.mark.parametrize(("schema", "has_notice"), [(SCHEMA - 2, True), (SCHEMA, False)])
def test_the_replay_of_a_trial_says_if_corrections_lie_between(schema, has_notice):
    assert (NOTICE in succeed("replay", str(STORED[schema - 1]), "0").stderr) == has_notice


def test_a_resumed_run_keeps_its_long_past_trials_apart(tmp_path):
    run = copy_as_unedited(STORED[8], tmp_path / "run")
    lines = (run / "trials.csv").read_bytes().splitlines(keepends=True)
    (run / "trials.csv").write_bytes(b"".join(lines[:-1]))
    assert NOTICE in succeed("run", "--resume", "--no-report", "-o", str(run)).stderr
    last = read_rows(run)[-1]
    trials = load_results(run).trials
    own = trials[(trials["algorithm"] == last.algorithm) & (trials["fault_spec"] == last.fault)]
    assert own["rules"].tolist() == ["before schema 10", ""]
    assert own["fault"].nunique() == 2


@pytest.mark.nightly
def test_the_study_of_real_systems_keeps_its_command_and_pools_its_schemas():
    study = load_results(ROOT / "results" / "systems")
    assert format_repeat(study).endswith("run --profile systems-full")
    trials = study.trials
    assert {3, 4, 5} <= {*trials["schema"]}
    assert trials["rules"].nunique() == 1


def test_a_matrix_without_the_names_of_its_places_replays():
    stored = RUNS / "old_network" / "by_position"
    for row in read_rows(stored):
        again, _ = rerun_trial(stored, row.trial, "")
        assert (again.link_delay, again.leader) == (row.link_delay, row.leader)


def test_a_delay_that_was_stored_as_a_fault_stays_in_the_fault_of_its_trials():
    run = load_results(BEFORE_0_5 / "delayed")
    assert (run.link_delay, run.faults) == ("20ms", ["delay:20ms", "leader-crash+delay:20ms"])
    scenario = Schedule(run.metadata.settings, {"processes": 0.05})[0].scenario
    assert (scenario.fault, scenario.latency) == ("delay:20ms", "")


def test_the_critical_path_keeps_the_first_wait_that_an_old_row_counts(tmp_path):
    def measure_lead_in(run):
        kept = stored_events(run)
        row = next(it for it in read_rows(run) if (it.algorithm, it.fault) == ("raft", "none") and it.trial in kept)
        # As a merge stores it again
        return find_critical_path(decode_events(encode_events(read_events(run, row.trial)))).lead_in

    assert measure_lead_in(BEFORE_0_5 / "simulated") == 0
    assert measure_lead_in(repeat_run(BEFORE_0_5 / "simulated", tmp_path / "today")) > 0


@pytest.fixture
def regress(tmp_path):
    """Return a function that gates LCR, with so many copies of one send, against a baseline of 0.4.0."""
    shutil.copy(BEFORE_0_5 / "baseline.json", tmp_path)
    source = (ROOT / "bench/docs/programs/lcr.py").read_text()
    send = "            self.send(NEXT, Leader(self.id))\n"

    def run(*flags, copies=1, code):
        (tmp_path / "lcr.py").write_text(source.replace(send, copies * send))
        return bench("regress", "-a", "lcr.py", "--baseline", "baseline.json", *flags, cwd=tmp_path, code=code)

    return run


@pytest.mark.nightly
def test_a_baseline_from_before_0_5_0_is_inconclusive_until_it_is_updated(regress):
    done = regress(code=2)
    assert done.stdout.splitlines()[-1].startswith("INCONCLUSIVE")
    assert done.stderr.rstrip().endswith("--baseline baseline.json --update")
    regress("--update", code=0)
    assert regress(code=0).stdout.splitlines()[-1].startswith("PASS")
    assert regress(copies=2, code=1).stdout.splitlines()[-1].startswith("FAIL")
