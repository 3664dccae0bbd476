"""What must have been seen before a trial says that all is well."""

import pytest

from bench.services.probe.failover_measurements import Evidence, SkippedFault, missing_evidence
from bench.services.probe.judge_findings import format_skipped


@pytest.mark.parametrize(
    ("joined", "says"),
    [
        ({"URL": [3, 1, 2]}, ""),
        ({}, ""),
        ({"URL": [0, 0, 0]}, "no replica connected through URL; it is set, but the program never used it"),
        ({"URL": [1, 1, 1], "OTHER": [4, 0, 1]}, "replica 2 never connected through OTHER"),
    ],
)
def test_what_was_seen_proves_nothing_unless_all_that_was_given_was_used(joined: dict, says: str) -> None:
    lack = missing_evidence(Evidence(connections=joined, stopped=True, skipped=[]))
    assert lack.startswith(says) if says else lack is None


def test_what_was_not_tried_is_named_with_the_reason() -> None:
    untried = [
        SkippedFault("cut off", "no service"),
        SkippedFault("hang", "no leader"),
        SkippedFault("crash", "no service"),
    ]
    assert format_skipped(untried) == ["Not tested: partition, crash; no service.", "Not tested: pause; no leader."]
