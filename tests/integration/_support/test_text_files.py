"""A text file in another encoding is refused with the line that shows it."""

from pathlib import Path

import pytest

from bench.errors import BadInputError
from bench.runs.options.profiles import read_profile
from bench.trial.network.latency import read_matrix


def test_the_line_in_another_encoding_is_named(tmp_path: Path) -> None:
    wrong = tmp_path / "own.toml"
    wrong.write_bytes('# first\nplaces = ["Zürich"]\n'.encode("cp1252"))
    with pytest.raises(BadInputError, match="is not valid TOML: line 2 is not in UTF-8; save it as UTF-8"):
        read_profile(str(wrong))
    with pytest.raises(
        ValueError, match=r"cannot read a matrix of latencies from '.*own.toml': line 2 is not in UTF-8"
    ):
        read_matrix(str(wrong))


def test_a_matrix_without_its_table_says_so(tmp_path: Path) -> None:
    (tmp_path / "empty.toml").touch()
    with pytest.raises(ValueError, match="it has no round_trip_ms"):
        read_matrix(str(tmp_path / "empty.toml"))
