"""A wrong value in a `service.toml` or a latency table is refused with its file, key and remedy."""

from collections.abc import Callable
from pathlib import Path

import pytest

from bench.services.workload.service_toml import load_service
from bench.trial.network.latency import read_matrix

NEVER_RIGHT = (
    "true",
    "-3",
    "0",
    "inf",
    "nan",
    "1e300",
    "1979-05-27",
    "{a = 1}",
    "['a', 8080]",
    "[[true]]",
    "[[-1]]",
    "[[inf]]",
)
SERVICE = {
    "command": "'work'",
    "through": "''",
    "leads": "'a'",
    "stops": "'b'",
    "ask": "''",
    "ttl": "2.5",
    "as": "'service'",
    "version": "''",
}
MATRIX = {"places": "['a']", "round_trip_ms": "[[4]]", "source": "'ping'"}


def write(path: Path, keys: dict[str, str]) -> str:
    path.write_text("\n".join(f"{key} = {value}" for key, value in keys.items()))
    return str(path)


@pytest.mark.parametrize(("read", "right"), [(load_service, SERVICE), (read_matrix, MATRIX)])
def test_each_key_refuses_each_wrong_value(
    tmp_path: Path, read: Callable[[str], object], right: dict[str, str]
) -> None:
    assert read(write(tmp_path / "right.toml", right))
    for key in right:
        for value in NEVER_RIGHT:
            with pytest.raises(ValueError, match=rf"own\.toml': {key} = .*; write "):
                read(write(tmp_path / "own.toml", right | {key: value}))


@pytest.mark.parametrize(
    ("key", "value"), [("command", "' '"), ("command", "[]"), ("command", "'a \"b'"), ("version", "'a \"b'")]
)
def test_a_command_that_cannot_be_split_is_refused(tmp_path: Path, key: str, value: str) -> None:
    with pytest.raises(ValueError, match=rf"own\.toml'.* {key}.*; "):
        load_service(write(tmp_path / "own.toml", SERVICE | {key: value}))
