"""Each textbook algorithm is in its complexity class, and not in the next lower one."""

import pytest

from tests.integration.regress import test_user_gate as sample

# The mean with random ids, when all nodes start
MEAN_CLASSES = {
    "O(n log n)": "hirschberg_sinclair franklin dolev_klawe_rodeh peterson higham_przytycka itai_rodeh afek_gafni",
    "O(n²)": "ring lamport randomized lelann paxos viewstamped invitation",
}


@pytest.mark.parametrize(
    ("name", "declared"), [(name, text) for text, names in MEAN_CLASSES.items() for name in names.split()]
)
def test_a_textbook_algorithm_is_in_its_class(name, declared):
    sample.test_a_textbook_algorithm_is_in_its_class(name, declared)
