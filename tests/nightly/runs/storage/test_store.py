"""Random damage to a file of a run costs only what it hit."""

from pathlib import Path
from random import Random

import pytest

from bench import BadInputError
from bench.report.data.load import load_results
from bench.runs.storage.reader import read_events
from tests.core.runs.storage.test_store import run as run
from tests.core.runs.storage.test_store import whole as whole

DAMAGES = 60  # of each file


def damage(data: bytes, rng: Random) -> bytes:
    """The same with a byte changed, or a few of them gone, new, or zero; or without its end."""
    at, some = rng.randrange(len(data)), rng.randrange(1, 40)
    changed = bytes([data[at] ^ 1 << rng.randrange(8)]) + data[at + 1 :]
    ends = (changed, data[at + some :], rng.randbytes(some) + data[at:], bytes(some) + data[at + some :], b"")
    return data[:at] + rng.choice(ends)


@pytest.mark.parametrize("name", ["manifest.json", "trials.csv", "kinds.csv", "events/0.jsonl.gz"])
def test_damage_costs_what_it_hit_and_no_more(whole: Path, run: Path, name: str) -> None:
    original, rng, refused = (whole / name).read_bytes(), Random(name), list[str]()
    rows = (whole / "trials.csv").read_bytes().splitlines(keepends=True)[1:]
    for _ in range(DAMAGES):
        (run / name).write_bytes(damage(original, rng))
        intact = set((run / "trials.csv").read_bytes().splitlines(keepends=True)).intersection(rows)
        try:
            assert len(load_results(run).trials) >= len(intact)
            read_events(run, 0)
        except BadInputError as error:
            refused.append(str(error))
    assert all(said.startswith((f"cannot read '{run / name}': ", f"'{run}' has schema ")) for said in refused)
    assert not any("\n" in said for said in refused)
    assert len(refused) < DAMAGES / 4 or name not in ("trials.csv", "kinds.csv")
