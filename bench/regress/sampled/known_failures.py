"""Say which cases a known failure excuses.

It excuses only cases with the parameters of a case that had it. If it occurred only under a fault,
it excuses no fault-free election. A narrower rule would fail other random numbers, which move a
rare failure from one case to another.
"""

from collections.abc import Iterable
from typing import NamedTuple

from bench.regress.sampled.cases import MEASURED, SampledCase, format_case_parameters

FAULT_FREE = "without a fault"
FAULTY = "under a fault"


class Failure(NamedTuple):
    """A defect, and the cases in which it occurs."""

    defect: str  # `deadlock`, or the class of an exception
    scope: str  # as in `[mode=lazy] under a fault`


class KnownFailures(NamedTuple):
    """The failures of one algorithm that its baseline records."""

    failures: frozenset[Failure] = frozenset()
    unscoped: frozenset[str] = frozenset()  # defects that were excused in every case
    unnamed: frozenset[str] = frozenset()  # names of cases with failed elections of an unknown kind

    def select(self, case: SampledCase) -> set[str]:
        """Return the defects that are known in a case."""
        # A case with a fault begins with a fault-free election
        scopes = (name_scope(case), format_scope(case, FAULT_FREE))
        return {it.defect for it in self.failures if it.scope in scopes}

    def including(self, failures: Iterable[Failure]) -> "KnownFailures":
        return self._replace(failures=self.failures.union(failures))


def name_scope(case: SampledCase) -> str:
    """Return the scope of a failure in this case. A node that is down from the start is a fault."""
    has_fault = not case.fault.startswith("none") or bool(case.scenario(0).dead)
    return format_scope(case, FAULTY if has_fault else FAULT_FREE)


def format_scope(case: SampledCase, faults: str) -> str:
    given = MEASURED if case.has_measured_values else format_case_parameters(dict(case.parameters))
    return f"{given} {faults}".lstrip()


def list_failures(case: SampledCase, defects: Iterable[str]) -> list[Failure]:
    return [Failure(defect, name_scope(case)) for defect in defects]
