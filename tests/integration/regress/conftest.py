"""Fixtures that make the gate and its runs cheap."""

from tests.helpers.quick_runs import no_workers  # noqa: F401
from tests.helpers.shared_trials import shared_trials  # noqa: F401
