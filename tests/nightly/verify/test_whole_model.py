"""`verify` searches every graph and the range of ids that a model allows."""

import pytest

from tests.helpers.commands import bench
from tests.helpers.literature import write_edited
from tests.integration.verify.test_whole_model import examine

EXPONENTIAL = ("(self.id - 1) * self.n", "2**self.id * self.n - 2 * self.n")


def test_an_algorithm_for_trees_fails_on_the_triangle_unless_it_declares_them(tmp_path):
    declared = examine(write_edited(tmp_path, "saturation"), tmp_path, crashes=0)
    assert (declared.outcome, declared.reason.endswith("on every tree")) == ("PASS", True)
    fixed = examine(write_edited(tmp_path, "saturation"), tmp_path, crashes=0, ids="ascending")
    assert fixed.reason.endswith("with only the ids 1,2,3")
    name = write_edited(tmp_path / "any", "saturation", 'Model("tree"', 'Model("any"')
    assert examine(name, tmp_path, crashes=0, topology="grid").reason.endswith("on one graph")
    assert examine(name, tmp_path, crashes=0, walks=3).outcome == "FAIL"
    failed = examine(name, tmp_path, crashes=0)
    assert failed.outcome == "FAIL"
    options, _, schedule = failed.replay.partition(" verify ")[2].partition(" --replay ")
    assert "--topology 0-1/0-2/1-2" in options
    bench("verify", *options.split(), "--replay", schedule.strip("'"), cwd=tmp_path, code=1)


@pytest.mark.parametrize(
    ("declaration", "outcome", "says"),
    [("", "INCONCLUSIVE", "declare max_id"), (", max_id=8", "PASS", "only sampled: other ids")],
)
def test_ids_keep_to_the_declared_range(tmp_path, declaration, outcome, says):
    name = write_edited(tmp_path, "time_slice", ', max_id="n"', declaration, *EXPONENTIAL)
    found = examine(name, tmp_path, crashes=0)
    assert (found.outcome, says in found.reason) == (outcome, True)
