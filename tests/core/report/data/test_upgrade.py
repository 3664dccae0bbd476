"""Loading records what the age of each trial means. `test_load.py` has the columns that it changes."""

from bench.report.data.load import load_results
from tests import ROOT
from tests.helpers.written_runs import run_of, served, system_trials, trials


def test_only_older_trials_take_the_downtime_from_a_run(tmp_path):
    overflowed = trials()
    older = [*trials(schema=5), *trials(schema=6, observed_s=1.0)]
    run = run_of(tmp_path / "run", trials(**served(1.0)), overflowed, system_trials(schema=5), older)
    assert run.past.without_downtime.tolist() == [3, 4]
    assert not run.has_downtime
    assert run.select(run.trials["trial"] < 3).has_downtime


def test_only_a_run_from_before_schema_6_may_have_its_latency_in_a_fault(tmp_path):
    old = load_results(ROOT / "tests/stored_runs/old_rules/delayed").past
    assert old.delayed_faults == {"delay:20ms", "leader-crash+delay:20ms"}
    new = run_of(tmp_path / "run", trials(fault="delay:20ms")).past
    assert not new.delayed_faults
