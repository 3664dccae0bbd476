"""Check `cut:every`, and give each of its trials a cut of its own."""

from collections.abc import Callable

from bench.engines.base.interface import Settings
from bench.errors import BadInputError
from bench.trial.faults.cut_shapes import SIZES, list_shapes
from bench.trial.faults.parser import format_joined, parse_joined
from bench.trial.faults.planner import with_default_duration
from bench.trial.faults.spec import read_fault

CUT_TIMEOUTS = 20  # for which a cut lasts by default, so that a slow recovery has time


def list_block_shapes(n: int, fault: str) -> tuple[str, ...]:
    """Return the shapes of n nodes under `cut:every`, and none under any other fault."""
    return list_shapes(n) if read_fault(fault).is_every_cut else ()


def check_every_cut(grid: Settings, n: int, fault: str) -> None:
    """Refuse `cut:every` where a grid cannot have it."""
    if read_fault(fault).is_every_cut and (problem := _describe_problem(grid, n, fault)):
        raise BadInputError(f"--faults: {fault}: {problem}")


def _describe_problem(grid: Settings, n: int, fault: str) -> str | None:
    spec = read_fault(fault)
    sizes = f"choose {SIZES[0]} to {SIZES[-1]} with --nodes"
    if n > SIZES[-1]:
        return f"{n:,} nodes have too many shapes (6 have 543, and 7 already 5,095); {sizes}"
    if n < SIZES[0]:
        return f"a partial partition needs {SIZES[0]} nodes; {sizes}"
    if grid.dead:
        return "its shapes already include isolated nodes; leave out --dead"
    if len(spec.node_faults) > 1 or "cut.flap" in spec.values:
        return (
            "it shows what one steady cut does; leave out flap and other faults, or name the links"
        )
    return None


def spell_cut(fault: str, links: str, find_timeout: Callable[[str], float]) -> str:
    """Return `cut:every` with some links and a length; `find_timeout` (s) takes such a text."""
    faults = parse_joined(read_fault(fault).with_cut(links))
    timeout = find_timeout(format_joined(with_default_duration(faults, "1s")))
    return format_joined(with_default_duration(faults, f"{round(CUT_TIMEOUTS * timeout, 6):g}s"))
