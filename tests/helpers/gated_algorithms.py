"""Write edited copies of algorithms, as a user gives them to the gate."""

from pathlib import Path

from bench.regress.complexity_limits import Series
from tests import ROOT

ROLL_CALL = (ROOT / "bench/docs/programs/rollcall.py").read_text()
WAKE = "        self.on_start()\n"
CALL_AGAIN = "        len(self.heard) == 1 and self.broadcast(Call(self.id))\n"
ALL_RANDOM = Series("all", "random")


def write_roll_call(path: Path, claims: str | None, wake: str = WAKE) -> str:
    """Write the example with other claims, or without any, and return its name."""
    head, _, rest = ROLL_CALL.partition("    claims = Claims(")
    _, _, body = rest.partition("\n    )\n")
    declared = "" if claims is None else f"    claims = Claims({claims})\n"
    path.write_text(head + declared + body.replace(WAKE, wake))
    return f"{path}:RollCall"


def write_flood_max(path: Path, bound: str) -> str:
    """Write FloodMax, which sends 2mD messages, with another bound; return its name."""
    source = (ROOT / "algorithms/graph/flood_max.py").read_text()
    path.write_text(source.replace('Bounds("2mD")', f'Bounds("{bound}")'))
    return f"{path}:FloodMax"
