"""Keep the fixed list of faults from which conformance once drew."""

from bench.trial.faults.parser import parse_joined
from bench.trial.faults.planner import is_covered
from bench.trial.resolve import parse_parameters
from bench.trial.scenario import allows_recovery, find_algorithm
from bench.verify.conformance.fault_checks import format_fault_duration


def list_tolerated_faults(algorithm: str, delta: float, hop: float) -> list[str]:
    """Return the faults that an algorithm for lossy channels must survive, as text.

    Each lasts for one hop, or long enough for a dead leader to be detected. `delta` and `hop` are
    in seconds.
    """
    node_class = find_algorithm(algorithm)
    long = 20 * delta
    if node_class.model.pulse is not None:
        long = 2 * node_class.model.pulse.timeout(parse_parameters(node_class, {})) * delta

    cuts = ("leader-alone", "halves", "bridge", "one-way", "minority")
    faults = [f"partition:{cut},for={format_fault_duration(long)}" for cut in cuts]
    faults.append(f"pause:leader,for={format_fault_duration(long)}")
    faults.append(f"leader-crash+slow:node=0,factor={1e3 * delta:g}")
    faults += ["loss:0.1", "duplicate:0.2", "reorder:0.2", "leader-crash+loss:0.05"]
    faults += [f"crash-recover:after={format_fault_duration(time)}" for time in (hop, long)]
    faults += [f"rolling:every={format_fault_duration(time)}+loss:0.05" for time in (hop, long)]
    for time in (hop, long / 10):
        span = min(8 * long, 100 * time)  # for twenty crashes or so
        faults.append(f"churn:rate={0.2 / time:g},for={format_fault_duration(span)}")
    if not allows_recovery(node_class):
        faults = [it for it in faults if not it.startswith(("crash-recover", "rolling", "churn"))]
    model = node_class.model
    return [it for it in faults if is_covered(parse_joined(it), model.timing, model.channels)]
