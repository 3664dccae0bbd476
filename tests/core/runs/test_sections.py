"""A profile's keys `section` and `brief` are refused where they do not fit."""

import pytest

from bench.errors import BadInputError
from bench.runs.settings import choose_settings

TOP = 'algorithms = ["bully", "ring"]\nnodes = [3, 4]\nfaults = "leader-crash"\ntrials = 2\ndelta = "20ms"\n'


def write_profile(tmp_path, text: str) -> str:
    (tmp_path / "mine.toml").write_text(TOP + text)
    return str(tmp_path / "mine.toml")


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ('section = "appendix"', "choose main, sizes"),
        ("[[also]]\nbrief = true", "move it above the first"),
        ('section = "simulation"', 'is for a grid with engine = "simulate"'),
        ('section = "bare-pipes"\nlatency = "5ms"', "is for a grid with processes and no latency"),
    ],
)
def test_a_section_that_does_not_exist_or_fit_is_refused(tmp_path, text, words):
    with pytest.raises(BadInputError, match=words):
        choose_settings({}, write_profile(tmp_path, text))
