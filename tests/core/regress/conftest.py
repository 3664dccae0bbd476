"""Let the tests of the gate share their trials."""

from tests.helpers.shared_trials import shared_trials  # noqa: F401
