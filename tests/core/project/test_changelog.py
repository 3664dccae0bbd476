"""The changelog's table of corrected results has a row for each correction that the suite knows in detail."""

from bench.trial.corrections import LATEST
from bench.trial.row import SCHEMA
from tests import ROOT

RELEASES = {13: "0.13.0"}  # the first that writes today's schema


def test_the_release_of_todays_schema_has_a_row_for_each_correction() -> None:
    table = (ROOT / "CHANGELOG.md").read_text(encoding="utf-8").partition("\n## Corrected results\n")[2]
    assert table.count(f"\n| {RELEASES[SCHEMA]} |") == len(LATEST)
