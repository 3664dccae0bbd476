"""How a timeline of faults is written, refused, swept and put into words."""

import pytest

from bench.report.data.measures import measure_column
from bench.runs.options.settings import make_settings
from bench.trial.faults.spec import read_fault
from bench.trial.format_names_and_units import fault_title, format_availability
from tests.helpers.in_process import refusal
from tests.helpers.simulated_trials import make_scenario, run


def read_faults(text):
    return make_settings({"algorithms": "raft", "nodes": "5", "faults": text, "engine": "simulate"}, "").faults


@pytest.mark.parametrize(
    ("text", "label"),
    [
        ("cut:0/1,for=43s", "positions 0 and 1 isolated for 43 s"),
        ("crash:all,for=5s", "all nodes crash for 5 s"),
        ("crash:leader/f1/f2", "leader and followers 1 and 2 crash"),
        ("crash:leader,followers=0", "leader crashes alone"),
        ("crash:leader,followers=1", "leader and 1 follower crash"),
        ("crash:leader,followers=4,for=1s", "leader and 4 followers crash for 1 s"),
        ("cut:leader-f1,for=60s+crash:f2,at=10s", "link leader–f1 down for 60 s + follower 2 crashes at 10 s"),
        ("loss:0.3,on=leader,at=2s,for=10s", "30% loss on leader at 2 s for 10 s"),
        ("delay:50ms,on=f1-to-all", "50 ms delay on links f1 to all"),
        ("pause:leader,for=600ms", "leader paused for 600 ms"),
        ("observe:for=2s", "idle cluster watched for 2 s"),
    ],
)
def test_a_fault_is_stored_as_written_and_labelled_in_english(text, label):
    assert read_faults(text) == (text,)
    assert fault_title(text) == label


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ("cut:all", "write cut:all-all"),
        ("cut:0/1/2/3/4", "all 5 live nodes"),
        ("crash:0-1", "that is a link"),
        ("pause:leader/0-to-1", "that is a link"),
        ("crash:leader,f1", "a slash joins"),
        ("crash:f5", "at least 6 live nodes"),
        ("crash:leader,followers=5", "only 4 live followers at n = 5"),
        ("crash:leader,followers=-1", "a whole number from 0"),
        ("crash:f1,followers=2", "write crash:leader,followers=2"),
        ("leader-crash:followers=2", "as in crash:leader,followers=2"),
        ("crash:0/5", "5 is not a live position"),
        ("loss:0.3,on=0-9", "9 is not a live position"),
        ("loss:0.3,on=halves", "cannot take 'on=halves'"),
        ("loss:on=leader", "lacks a parameter"),
        ("crash:leader,at=-1s", "cannot take 'at=-1s'"),
        ("crash:leader,at=1s,at=2s", "twice"),
        ("crash:rank=1,at=1s", "does not take 'at=1s'"),
    ],
)
def test_a_fault_that_means_nothing_is_refused_in_one_line(text, reason):
    assert reason in refusal("trace", "-a", "raft", "-n", "5", "-e", "simulate", "-f", text)


def test_times_are_swept_like_any_value():
    specs = map(read_fault, read_faults("cut:0/1,for=1s..2s/1s+crash:f2,at=0s,3s"))
    values = {(it.values["cut.for"].number, it.values["crash.at"].number) for it in specs}
    assert values == {(1, 0), (1, 3), (2, 0), (2, 3)}


@pytest.mark.parametrize(
    ("counted", "named"),
    [
        ("crash:leader,followers=0", "crash:leader"),
        ("crash:leader,followers=2", "crash:leader/f1/f2"),
        ("crash:leader,followers=3,at=5ms,for=20ms", "crash:leader/f1/f2/f3,at=5ms,for=20ms"),
    ],
)
def test_counted_followers_crash_like_named_ones(counted, named):
    one, other = read_fault(counted), read_fault(named)
    for question in ("actions", "is_leader_crash", "is_final", "largest_group"):
        assert getattr(one, question) == getattr(other, question)
    rows = [run(make_scenario("bully", 6, fault, seed=1))[1] for fault in (counted, named)]
    assert rows[0].fault_log.replace(counted, named) == rows[1].fault_log
    assert (rows[0].messages, rows[0].downtime_s) == (rows[1].messages, rows[1].downtime_s)


@pytest.mark.parametrize("fraction", [0.995, 0.9996, 0.999996, 1 - 1e-12])
def test_an_availability_below_100_percent_is_never_shown_as_that(fraction):
    assert 99 <= float(format_availability(fraction)) < 100
    assert 0.99 <= float(measure_column("availability").format(fraction)) < 1


def test_other_availabilities_are_whole_percentages():
    assert [*map(format_availability, (0, 0.504, 1))] == ["0", "50", "100"]
