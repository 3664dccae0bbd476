"""Put the result of today's function into its old shape, for `return=` in `calls.tsv`."""

from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Any

from bench._support.verdict import Decision
from bench.regress.case_result import CaseResult
from bench.regress.judge import judge_case
from bench.regress.measurements import Measurement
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


def judged_case(measured: Measurement) -> CaseResult:
    return judge_case(measured)


def judged_cases(checked: Iterable[Any]) -> Iterator[Any]:
    """Judge measurements, each of which may come with its scenario."""
    for it in checked:
        yield (judge_case(it[0]), it[1]) if isinstance(it, tuple) else judge_case(it)
