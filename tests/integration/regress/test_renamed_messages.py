"""The same messages pass the gate, whatever their names and order."""

import pytest

from tests.core.regress.test_renamed_messages import REORDERED, rename
from tests.core.regress.test_renamed_messages import regress as regress
from tests.helpers.gate import LCR


@pytest.mark.parametrize(
    ("source", "names"),
    [
        (REORDERED, {}),
        (LCR, {"Token": "Bid", "Leader": "Won"}),
        (REORDERED, {"Token": "Bid", "Leader": "Won"}),
        (LCR, {"Token": "Leader", "Leader": "Token"}),
        (REORDERED, {"Token": "Leader", "Leader": "Won"}),
    ],
    ids=["reordered", "renamed", "both", "exchanged", "passed on"],
)
def test_the_same_messages_pass(regress, source, names):
    code, said = regress(source=rename(source, **names))
    assert (code, said.splitlines()[-1]) == (0, "PASS: 3 cases: 3 unchanged")
