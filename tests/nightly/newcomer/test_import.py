"""More ways to import `election_bench` into a script."""

from pathlib import Path

from tests.integration.project import test_import as sampled
from tests.integration.project.test_import import ROLLCALL, run_python
from tests.integration.project.test_import import crowded as crowded


def test_other_packages_of_our_names_are_not_in_the_way_of_a_simulation(crowded: Path) -> None:
    sampled.test_other_packages_of_our_names_are_not_in_the_way(crowded, "simulate")


def test_both_packages_named_algorithms_work_if_ours_comes_first(crowded: Path) -> None:
    sampled.test_both_packages_named_algorithms_work(crowded, "election_bench, algorithms")


def test_it_leaves_the_random_numbers_of_a_script_alone(tmp_path: Path) -> None:
    (tmp_path / "dicey.py").write_text(
        ROLLCALL.replace("from", "import random, numpy as np\nfrom", 1).replace(
            "self.called = True", "self.called = random.random() + np.random.rand() > 0"
        )
    )
    code = """
import random, numpy as np
random.seed(1), np.random.seed(1)
before = random.getstate(), str(np.random.get_state())
import election_bench as eb
eb.run(algorithms="dicey.py:RollCall", nodes=4, faults="none", trials=2, engine="simulate", out="out")
print((random.getstate(), str(np.random.get_state())) == before)
"""
    assert run_python(code, tmp_path) == ["True"]
