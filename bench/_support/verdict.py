"""Define the verdict with which `regress`, `compare`, `verify` and `try` end."""

from enum import StrEnum
from typing import NamedTuple


class Decision(StrEnum):
    """What a check found.

    INCONCLUSIVE and ERROR share exit code 3. ERROR means that the suite itself failed.
    """

    PASS = "PASS"
    FAIL = "FAIL"
    INCONCLUSIVE = "INCONCLUSIVE"
    ERROR = "ERROR"


class Verdict(NamedTuple):
    """An outcome, and its reason in one line."""

    outcome: Decision
    reason: str

    def format_line(self) -> str:
        """Return the last line of a command's output."""
        return f"{self.outcome}: {self.reason}"

    def as_json(self) -> dict[str, str]:
        """Return the keys that the `--json` object of every such command has."""
        return {"verdict": self.outcome, "reason": self.reason}
