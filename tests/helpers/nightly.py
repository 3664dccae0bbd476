"""Give a test more cases at night, and divide the nightly tests into jobs.

A test that is too slow for CI stays in the file of its behaviour, with the mark `nightly`; `parametrize` below marks
only some of its cases. `pytest --nightly FILE` includes them. `make test-nightly` runs all that CI leaves out, and
`AREA=report` only one job of it. Keep each job of `AREAS` within 20 minutes.
"""

from pathlib import Path

import pytest

from tests import ROOT

TIERS = ("core", "integration", "nightly")
# The jobs of .github/workflows/nightly.yml, each with its paths within a tier. The longest match counts
AREAS = {
    "browser": ["browser"],
    "compare": ["report/compare"],
    "conformance": ["verify/test_broken.py", "verify/test_conformance.py", "verify/test_model_checks.py"],
    "engines": ["_support", "algorithms", "engines", "trial"],
    "explorer": ["verify/explorer"],
    "known_bugs": ["verify/test_known_bugs.py"],
    "manual": ["expected"],
    "newcomer": ["project"],
    "raft_libraries": ["tools/studies/test_raft_libraries.py"],
    "regress": ["regress"],
    "report": ["report"],
    "runs": ["."],  # and whatever no other job takes
    "services_clusters": ["services/workload"],
    "services_locks": ["services"],
    "services_try": ["services/probe"],
    "services_verdicts": ["services/probe/test_effects.py", "services/probe/test_pairs.py"],
    "timelines": ["verify/test_timelines.py"],
    "tools": ["tools", "tune"],
    "verdicts": ["verify/test_verdict_table.py"],
    "verify": ["verify"],
}
AREA_BY_PATH = {Path(path): area for area, paths in AREAS.items() for path in paths}


def find_area(file: Path) -> str:
    """Return the job that runs the nightly tests of a file."""
    path = file.relative_to(ROOT / "tests")
    if path.parts[0] in TIERS:
        path = Path(*path.parts[1:])
    return next(AREA_BY_PATH[place] for place in (path, *path.parents) if place in AREA_BY_PATH)


def list_cases(cases, nightly, has_one_argument=True):
    """Return `cases`, and then the others of `nightly`, which run only with `--nightly`."""
    cases = list(cases)
    others = [(case,) if has_one_argument else case for case in nightly if case not in cases]
    return cases + [pytest.param(*arguments, marks=pytest.mark.nightly) for arguments in others]


def parametrize(names, cases, *, nightly, ids=None):
    """Parametrize a test as pytest does, with more cases under `--nightly`.

    Example: `@parametrize("algorithm", ["bully"], nightly=ALGORITHMS)`.
    """
    return pytest.mark.parametrize(names, list_cases(cases, nightly, isinstance(names, str)), ids=ids)
