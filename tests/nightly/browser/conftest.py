"""The fixtures of `tests/browser`."""

from tests.browser.conftest import browser as browser
from tests.browser.conftest import reports as reports
from tests.browser.conftest import tab as tab
