"""The changelog's table of corrected results has a row for each correction that the suite knows."""

import re
from collections import Counter

from bench.trial.corrections import CORRECTIONS
from tests import ROOT

RELEASES = {6: "0.5.0", 7: "0.7.0", 8: "0.8.0", 9: "0.9.0", 10: "0.10.0", 11: "0.11.0"}  # the first of each schema
TABLE = (ROOT / "CHANGELOG.md").read_text(encoding="utf-8").partition("\n## Corrected results\n")[2]
MARKED_ROWS = re.findall(r"^\| ([\d.]+) \| (.*) \| (kept apart|values dropped) \|$", TABLE, re.MULTILINE)


def test_each_release_has_as_many_rows_as_corrections() -> None:
    known = Counter((RELEASES[it.since], "values dropped" if it.columns else "kept apart") for it in CORRECTIONS)
    assert Counter((release, treatment) for release, _, treatment in MARKED_ROWS) == known


def test_a_row_names_the_columns_whose_values_a_merge_drops() -> None:
    named = [(release, {*re.findall(r"`(\w+)`", text)}) for release, text, it in MARKED_ROWS if it != "kept apart"]
    for correction in (it for it in CORRECTIONS if it.columns):
        wanted = RELEASES[correction.since]
        assert any(release == wanted and names >= {*correction.columns} for release, names in named), correction.reason
