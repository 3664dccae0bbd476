"""Edit, run and plot in a real Jupyter kernel on the simulator, also with `%autoreload`."""

import pytest

from tests.browser import test_notebook as sample
from tests.browser.test_notebook import execute as execute


@pytest.mark.parametrize("is_automatic", [False, True])
@pytest.mark.parametrize("engine", ["simulate"])
def test_each_edit_is_measured_and_plotted(execute, engine, is_automatic):
    sample.test_each_edit_is_measured_and_plotted(execute, engine, is_automatic)
