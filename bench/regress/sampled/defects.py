"""Describe what the model rules out and a trial had, and find a command that repeats it."""

from collections.abc import Sequence
from itertools import chain

from bench._support.shell_commands import format_command
from bench.oracle.checked_simulation import replay_command
from bench.regress.sampled.cases import SampledCase
from bench.regress.sampled.message_attribution import (
    DEADLOCK,
    SAFETY_VIOLATION,
    CauseCountingSimulation,
)
from bench.regress.sampled.samples import CountSample, make_simulation
from bench.trial.judge_election import name_violation
from bench.trial.loader.tracebacks import find_user_line
from bench.trial.undeclared_knowledge import list_timing_hints

SEARCHED_TRIALS = 200  # for a `run` with the same defect


def describe_defect(case: SampledCase, sample: CountSample, defect: str) -> str:
    """Say in how many trials a defect occurred. An exception is that of the first."""
    reps = sample.defects[defect]
    trials = f"{len(reps)} of {sample.trials} trials"
    simulation = make_simulation(case, reps[0])
    execution = simulation.run()
    hints = list_timing_hints(case.algorithm, execution.false_suspicions)
    way_out = "".join(f" ({hint})" for hint in hints)
    if defect == SAFETY_VIOLATION:
        violation = name_violation(simulation.node_class.model.safety == "lease")
        return f"safety violation in {trials}: {violation}{way_out}"
    if defect == DEADLOCK:
        return f"deadlock: the nodes fall silent without an agreed leader in {trials}{way_out}"
    error = execution.error
    if simulation.raised and (line := find_user_line(simulation.raised)):
        error += f" ({line})"
    return f"{trials} raise {error}"


def find_rerun(case: SampledCase, defect: str, reps: Sequence[int]) -> str:
    """Return a command that repeats a defect which the trials `reps` had.

    `run` keeps the order of sends, whereas the gate draws it, so it may need another seed.
    """
    for rep in chain(reps, range(SEARCHED_TRIALS)):
        simulation = CauseCountingSimulation(case.scenario(rep))
        simulation.run()
        if simulation.name_defect() == defect:
            return replay_command(simulation.scenario, "simulate")
    return format_command("regress", "-a", case.algorithm, "--exitfirst")
