"""A fixture that makes small runs cheap."""

from tests.helpers.quick_runs import no_workers  # noqa: F401
