"""Say which versions of a built-in algorithm's file behave alike, although their checksums differ.

They may differ in trials that a correction sets apart. At a release,
`python -m tests.tools.equivalent_code` adds the rows of the table.
"""

from functools import cache
from pathlib import Path
from typing import NamedTuple

TABLE = Path(__file__).with_suffix(".tsv")


class FileVersion(NamedTuple):
    """A row of the table."""

    file: str  # below algorithms/
    checksum: str
    behaves_like: str  # the checksum of the first version with this behaviour; perhaps its own


def read_versions(table: Path = TABLE) -> list[FileVersion]:
    """Read the recorded versions; those of each file come oldest first."""
    _, *rows = table.read_text(encoding="utf-8").splitlines()
    return [FileVersion(*row.split("\t")) for row in rows]


def canonical_checksum(checksum: str) -> str:
    """Return one checksum for all versions that behave alike; an unknown one stands for itself."""
    return _read_pairs().get(checksum, checksum)


@cache
def _read_pairs() -> dict[str, str]:
    return {version.checksum: version.behaves_like for version in read_versions()}
