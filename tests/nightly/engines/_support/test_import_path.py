"""Files of users with the names of modules harm none of the further commands."""

import pytest

from tests.integration._support import test_import_path as sample
from tests.integration._support.test_import_path import SMALL
from tests.integration._support.test_import_path import folder as folder


@pytest.mark.parametrize(
    "words",
    [
        ("run", *SMALL, "-f", "none", "-t", "1", "-e", "simulate", "-o", "simulated"),
        ("trace", *SMALL, "-e", "simulate", "-o", "trace.svg"),
        ("verify", *SMALL, "--crashes", "0"),
        ("verify", "--conformance", "t*ken.py:RollCall"),
        ("regress", "-a", "token.py:RollCall"),
    ],
    ids=lambda words: " ".join(words[:2]),
)
def test_a_file_with_the_name_of_a_module_harms_no_command(folder, words):
    sample.test_a_file_with_the_name_of_a_module_harms_no_command(folder, words)
