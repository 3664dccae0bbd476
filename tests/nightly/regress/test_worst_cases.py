"""The worst election found depends on neither the search nor the order of sends."""

from tests.integration.regress.test_worst_cases import check
from tests.integration.regress.test_worst_cases import few_sizes as few_sizes


def test_another_search_or_another_schedule_changes_nothing():
    before = check("echo_extinction")
    again = check("echo_extinction", before, search=True)
    assert [result.worst for result in again] == [result.worst for result in before]
    reordered = check("tests.tools.mutants.orders:Reversed_echo_extinction", before)
    assert {result.status for result in again + reordered} == {"unchanged"}
