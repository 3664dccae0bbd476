"""Put the result of today's function into its old shape, for `return=` in `calls.tsv`."""

from collections.abc import Mapping
from typing import TYPE_CHECKING

from bench._support.verdict import Decision
from bench.regress.verdict_output import EXIT_CODES

if TYPE_CHECKING:
    from bench.verify.size_result import SizeResult


def or_empty(text: str | None) -> str:
    return text or ""


def exit_codes(result: "SizeResult") -> set[int]:
    return {EXIT_CODES[result.outcome]}


def exit_code_of_gap(gap: str | None) -> int:
    return EXIT_CODES[Decision.INCONCLUSIVE] if gap else 0


def exit_code_of_failures(failures: Mapping[str, str | None]) -> int:
    return 1 if any(failures.values()) else 0
