"""The report of a run whose elections spanned several hosts."""

import pytest

from bench.errors import BadInputError
from bench.report.data.measures import LATENCY
from bench.report.narrative.hosts_network import describe_network
from bench.report.narrative.run_metadata import format_busy_machine, list_facts
from bench.report.table.sections import list_best, list_sections
from tests.helpers.fake_runs import make_trial, read

HOSTS = {
    "one": {"machine": {"cpu": "A", "cores": 4, "load": [0.1], "marks": ["1"]}, "round_trips_s": {"two": 0.002}},
    "two": {"machine": {"cpu": "B", "cores": 2, "load": [3.0], "marks": ["2"]}, "round_trips_s": {"one": 0.003}},
}


def read_hosts_run(folder, clock_error_s, hosts=HOSTS, **changes):
    """Load a run in which Bully takes 10 ms and Chang-Roberts 12 ms."""
    same = {
        "engine": "hosts",
        "host": "one,two",
        "clock_error_s": clock_error_s,
        "agree_s": 0.0,
        "cpu_s": 1.0,
        **changes,
    }
    times = 5 * [("bully", 0.010), ("chang_roberts", 0.012)]
    trials = [make_trial(number, name, 2, elect_s=time, **same) for number, (name, time) in enumerate(times)]
    return read(folder / "run", trials, hosts=hosts, machine={"cores": 1})


@pytest.mark.parametrize(("clock_error_s", "best"), [(0.0009, ["bully"]), (0.0011, ["bully", "chang_roberts"])])
def test_nothing_is_ranked_within_the_clock_error(tmp_path, clock_error_s, best):
    results = read_hosts_run(tmp_path, clock_error_s)
    (section,) = list_sections(results.textbook)
    assert list_best(section.columns[LATENCY]) == best


@pytest.mark.parametrize(("overlap_s", "is_known"), [(0.0, True), (0.001, False), (0.003, True)])
def test_a_split_brain_within_the_clock_error_is_neither_claimed_nor_denied(tmp_path, overlap_s, is_known):
    results = read_hosts_run(tmp_path, 0.002, overlap_s=overlap_s)
    assert set(results.trials["overlap_anywhere"].notna()) == {is_known}


def test_the_hosts_and_their_round_trips_are_named(tmp_path):
    results = read_hosts_run(tmp_path, 0.001)
    measured, _ = describe_network(results)
    assert measured == "Times were measured over TCP between one and two, with round trips of 2.00 ms to 3.00 ms."
    assert dict(list_facts(results))["Host two"] == "B, 2 cores; round trip to one 3.00 ms"
    assert "(two)" in format_busy_machine(results)
    assert results.spans_hosts
    assert not results.trials["cpu_bound"].any(), "the cores of the command's machine do not matter"


def test_a_damaged_round_trip_is_refused(tmp_path):
    with pytest.raises(BadInputError):
        read_hosts_run(tmp_path, 0.001, hosts={"one": {"round_trips_s": {"two": "soon"}}})
