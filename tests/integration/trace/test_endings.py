"""A trial that was stopped without a verdict says what happened instead."""

import re

import pytest
from msgspec.structs import replace

from bench.trace.playback import make_playback
from bench.trace.print_or_export import format_trace
from tests.helpers.critical_paths import play


@pytest.mark.parametrize(
    ("fault", "changes", "ending"),
    [
        ("cascade:3", {}, r"no majority left \(3 of 5 nodes are down\)"),
        ("crash:all", {}, "all nodes are down"),
        ("loss:1", {}, r"election not finished after [\d,]+ ms"),
        ("cascade:3", {"left_out": 1}, r"election not finished after [\d,]+ ms"),
        ("cascade:3", {"left_out": 1, "observed_until": None}, "election not finished"),
        ("cascade:3", {"guard": "500 messages"}, "stopped at the limit of 500 messages"),
        ("cascade:3", {"stop": "killed"}, "aborted"),
        ("cascade:3", {"stop": "error", "error": "node 2 raised KeyError: 7"}, "node 2 raised KeyError"),
    ],
)
def test_a_trial_without_a_verdict_says_what_happened(fault, changes, ending):
    row, log = play("raft", faults=fault, horizon="10s")
    log = replace(log, **changes)
    assert row.verdict == "unknown"
    assert re.match(f"{ending}, ", make_playback(log).steps[-1].text)
    assert re.search(f": {ending}, ", format_trace(log).splitlines()[0])


@pytest.mark.parametrize("fault", ["none", "leader-crash"])
def test_a_message_that_never_stops_is_no_disagreement(fault):
    _, log = play("tests.faulty_algorithms.repeating:Repeats", faults=fault)
    text = format_trace(log)
    assert ": agreed on a leader, but Invite never stops, " in text.splitlines()[0]
    assert text.splitlines()[-2].endswith("messages never stop (mostly Invite).")
