"""Every combination that `list` offers ends with a result or with one line that says what is wrong."""

from collections import Counter
from contextlib import nullcontext

import pytest

from algorithms import ALGORITHMS
from bench.cli import cli
from bench.engines.base.validate_grid import uses_stable_storage
from bench.errors import BadInputError
from bench.runs.parse_options import known_names
from bench.runs.single_trial import run_one
from bench.trial.faults.catalogue import FAULTS
from tests.conftest import list_examples

SOME_ALGORITHMS = ("bully", "raft", "flood_max", "ring")
PLANS = {fault: list_examples(fault)[0] for fault, kind in FAULTS.items() if "algorithms" in kind.applies_to}


@pytest.mark.parametrize("algorithm", ALGORITHMS)
def test_every_algorithm_meets_every_fault_at_every_size(algorithm):
    ends, kind = Counter(), ALGORITHMS[algorithm].messages[0].__name__
    for n in (1, 2, 5):
        for fault, text in PLANS.items():
            options = {
                "algorithms": algorithm,
                "nodes": str(n),
                "faults": text.replace("Election", kind),
                "engine": "simulate",
            }
            refused = n == 1 and fault not in (
                "none",
                "observe",
                "loss",
                "delay",
                "write",
                "drift",
                "duplicate",
                "reorder",
            )
            refused |= fault == "write" and not uses_stable_storage(ALGORITHMS[algorithm])
            refused |= FAULTS[fault].needs_heartbeats and ALGORITHMS[algorithm].model.start == "all"
            with pytest.raises(BadInputError, match=r"^--\w+: [^\n]+$") if refused else nullcontext():
                ends[run_one(options, "pipes")[0].verdict] += 1
    assert ends["elected"] > 0.8 * ends.total(), ends


COMMANDS = {  # which names each takes
    ("run", "--dry-run", "-a"): known_names(),  # estimates all sizes of the default profile
    ("run", "--dry-run", "-n", "1", "-f", "none", "-a"): known_names(),
    ("run", "--dry-run", "-n", "5", "-e", "simulate", "-a"): known_names(),
    ("trace", "-n", "3", "-e", "simulate", "-a"): [*ALGORITHMS],
    ("verify", "-n", "2", "--limit", "1000", "--timelines", "0", "-a"): [*ALGORITHMS],
    ("verify", "-n", "2", "--limit", "1000", "--timelines", "20", "-a"): [*ALGORITHMS],
    ("regress", "-q", "-a"): [],  # what it takes is measured by its own tests
}


def run_command(*words):
    """The exit code of a command that runs in this process."""
    try:
        return cli.main([*words], standalone_mode=False)
    except SystemExit as end:
        return end.code
    except BadInputError as error:
        if "nothing can run here" not in str(error):  # a system that is not installed
            raise
        return 0


@pytest.mark.parametrize("command", COMMANDS, ids=" ".join)
def test_every_name_in_every_command_that_takes_one(command, capsys):
    for name in known_names():
        if name in ALGORITHMS and (name not in COMMANDS[command] or name not in SOME_ALGORITHMS):
            continue
        if name in COMMANDS[command]:
            assert not run_command(*command, name), name
        else:
            with pytest.raises(BadInputError, match=rf"^--\w+: [^\n]*{name}[^\n]*$"):
                run_command(*command, name)
    capsys.readouterr()
