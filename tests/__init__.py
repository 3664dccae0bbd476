"""Tests of election-bench; CONTRIBUTING.md says which directory a test belongs in.

Shared builders and fixtures are in `helpers/` and `conftest.py`. What tests run on is in `user_algorithms/`,
`faulty_algorithms/`, `literature/`, `service_programs/` and `stored_runs/`. A reported election bug becomes a class in
`faulty_algorithms/known_bugs/`, with a line in `FOUND_BY` of `nightly/verify/test_known_bugs.py`.

Before you move a slow test to a higher tier, make it cheap. `pytest --test-times=FILE` records the CPU time of each.

- Share a run in a fixture. Tests of layout and wording read `small_bench`, a seeded run like that of `make bench`.
- Call the function instead of the command, or leave out the figures with the fixture `no_figures`.
- Leave out the event logs with the fixture `no_events`. Start no worker, with `no_workers`; `core/` has it throughout.
- Let gates of the same source simulate each trial once, with the fixture `shared_trials`.
- Pass `--timelines 0` to `verify`, unless the test is about timelines.

On the virtual clock, `LauncherClient(..., fixed_cost_ns=50)` makes real processes repeat exactly, so such a test does
not need the mark `timing`.

`results/reference` is renewed only for a release. A test may read it, but may not demand that today's code wrote it,
nor depend on it for layout or wording.
"""

import os
import sys
from pathlib import Path

ROOT = Path(__file__).parent.parent
BIN = Path(sys.executable).parent

os.environ["PATH"] = f"{BIN}{os.pathsep}{os.environ['PATH']}"  # as the documentation asks for it
# A directory without Python files, so that the tests pass whatever a user has added to algorithms/
os.environ["ELECTION_BENCH_TEST_ALGORITHMS"] = str(ROOT / "results")
