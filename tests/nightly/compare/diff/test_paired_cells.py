"""A renamed algorithm is paired with its former self, or keeps the comparison from passing."""

import pytest

from bench.report.diff.compare import compare_results
from bench.report.diff.paired_cells import pair_algorithms
from tests.helpers.written_runs import run_of, trials


@pytest.mark.parametrize(
    ("names", "aliases"),
    [
        (["b.py:Y", "a.py:X"], {"a.py:X": "a.py:A", "b.py:Y": "b.py:B"}),
        (["y.py:B", "x.py:A"], {"x.py:A": "a.py:A", "y.py:B": "b.py:B"}),
        (["x.py:X", "b.py:B"], {"x.py:X": "a.py:A", "b.py:B": "b.py:B"}),
        (["ring", "b.py:B"], {"b.py:B": "b.py:B"}),
        (["x.py:X", "y.py:Y"], {}),
    ],
)
def test_a_renamed_algorithm_is_paired_or_keeps_the_runs_from_passing(tmp_path, names, aliases):
    before = run_of(tmp_path / "old", trials(["bully", "a.py:A", "b.py:B"]))
    after = run_of(tmp_path / "new", trials(["bully", *names]))
    assert pair_algorithms(after, before) == {"bully": "bully"} | aliases
    assert compare_results(before, after).fails == (not aliases)
