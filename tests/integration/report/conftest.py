"""These tests read what a run has stored, so their runs start no workers, as those of `tests/core`."""

from tests.core.conftest import no_workers as no_workers
from tests.core.conftest import same_limits as same_limits
