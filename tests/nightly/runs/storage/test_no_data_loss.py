"""No command loses data: the remaining pairs of a damage and a command."""

import pytest

from tests.core.runs.storage.test_no_data_loss import stored as stored
from tests.integration.runs.storage import test_no_data_loss as sample


@pytest.mark.usefixtures("few_figures")
@pytest.mark.parametrize(("damage", "command"), [pair for pair in sample.PAIRS if pair not in sample.SAMPLE])
def test_no_command_loses_what_it_cannot_read(damage, command, stored, tmp_path):
    sample.test_no_command_loses_what_it_cannot_read(damage, command, stored, tmp_path)
