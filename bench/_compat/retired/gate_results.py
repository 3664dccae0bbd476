"""Keep the old ways to make and read the result of a case, which is now a frozen verdict."""

from collections import Counter
from collections.abc import Mapping, Sequence
from inspect import signature
from typing import Any

from msgspec.structs import replace

from bench.regress import gate
from bench.regress.baseline import Entry
from bench.regress.case_result import CaseResult, Move, Status
from bench.regress.judge import judge_case
from bench.regress.measurements import ExactMeasurement, GoneCase, Trials, WorstMeasurement
from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.samples import CountSample
from bench.regress.sampled_checks import compare_samples
from bench.regress.sampled_gate import record_trials


def make_result(  # noqa: PLR0913 (the fields of the old class)
    name: str,
    messages: float | None,
    wrong: Sequence[str] = (),
    before: int | None = None,
    proven: bool = True,
    algorithm: str = "",
    varies: bool = False,
    worse: Sequence[str] = (),
    better: Sequence[str] = (),
    when: str = "",
    mean_before: int | None = None,
    counts: Mapping[str, int] | None = None,
) -> CaseResult:
    if messages is None and before is not None and not wrong:
        return judge_case(GoneCase(name=name, algorithm=algorithm, before=before))
    measured = ExactMeasurement(
        name=name,
        algorithm=algorithm,
        when=when,
        messages=messages,
        before=before,
        wrong=list(wrong),
        proven=proven,
        varies=varies,
        counts=Counter(counts),
    )
    result = judge_case(measured)
    if mean_before is not None:
        result = replace(result, count=replace(result.count, before=mean_before))
    if wrong or not (worse or better):
        return result
    status = Status.WORSE if worse else Status.BETTER
    return replace(result, status=status, move=Move(list(worse or better), is_rise=bool(worse)))


class _AlsoVerdicts(type):
    """Lets the results that today's functions return count as instances of the old class."""

    def __instancecheck__(cls, instance: object) -> bool:
        return type(instance) is CaseResult or super().__instancecheck__(instance)


class MutableResult(metaclass=_AlsoVerdicts):
    """The old class, whose fields may be assigned. Each read judges them anew."""

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        vars(self).update(signature(make_result).bind(*args, **kwargs).arguments)
        vars(self).setdefault("wrong", [])

    def __getattr__(self, name: str) -> Any:
        fields = signature(make_result).parameters
        given = {field: value for field, value in vars(self).items() if field in fields}
        if "name" not in given:  # as while it is copied
            raise AttributeError(name)
        return getattr(make_result(**given), name)


def compare_case(
    result: CaseResult, name: str, label: str, known: Mapping[str, Entry]
) -> CaseResult:
    assert isinstance(result.measured, ExactMeasurement | WorstMeasurement)
    return gate.compare_case(result.measured, name, label, known)


def compare_sampled_case(
    label: str, case: SampledCase, before: CountSample, now: CountSample, limit: float
) -> CaseResult:
    compared = compare_samples(case, before, now, limit)
    return judge_case(record_trials(label, Trials(case, now), compared))


# -- fields of the old class ---------------------------------------------------------------------


def get_varies(result: CaseResult) -> bool:
    if isinstance(result.measured, ExactMeasurement):
        return result.measured.varies
    return result.comparison is not None


def get_worse(result: CaseResult) -> list[str]:
    return result.move.reasons if result.sampled and result.move.is_rise else []


def get_better(result: CaseResult) -> list[str]:
    return result.move.reasons if result.sampled and not result.move.is_rise else []


def get_counts(result: CaseResult) -> Counter[str]:
    return result.measured.counts if isinstance(result.measured, ExactMeasurement) else Counter()
