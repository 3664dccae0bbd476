"""`verify` calls wrong algorithms wrong and right ones safe, whatever the mistake is."""

from pathlib import Path
from types import ModuleType

from algorithms.model import Node
from bench.verify.main import run_verify
from bench.verify.options import VerifyOptions
from tests.faulty_algorithms import homework, verdicts
from tests.helpers.nightly import parametrize


def list_nodes(module: ModuleType) -> dict[str, type[Node]]:
    """The algorithms that a module defines."""
    own = {name: it for name, it in vars(module).items() if getattr(it, "__module__", "") == module.__name__}
    return {name: it for name, it in own.items() if isinstance(it, type) and issubclass(it, Node)}


NODES = list_nodes(verdicts) | list_nodes(homework)
SIZES = {
    "OnlyOddSizes": 4,
    "RepeatsUntilHeard": 2,
    "AnyMajority": 2,
    "Confirms": 2,
    "Fickle": 2,
    "Insists": 2,
    "Unlucky": 2,
    "NeverAlone": 2,
    "CountsOldVotes": 2,
    "DrawsALot": 2,
    "DrawsFromModule": 2,
    "Modulo": 3,
}
CRASHES = (
    "Inherits",
    "ForNow",
    "Forgetful",
    "Steady",
    "AnyMajority",
    "WaitsForTheDead",
    "CountsDead",
    "MixesRounds",
    "OnceAlive",
)
SLOW = ("Forgetful", "TalksForever", "Steady", "Unlucky", "Roll", "MixesRounds", "Delegates")
SAMPLE = [name for name in list(NODES)[::8] if name not in SLOW]


@parametrize("name", SAMPLE, nightly=NODES)
def test_the_verdict_is_the_right_one(name: str, tmp_path: Path) -> None:
    said: list[str] = []
    question = VerifyOptions(
        algorithms=(f"{NODES[name].__module__}:{name}",),
        nodes=(SIZES.get(name, 3),),
        crashes=int(name in CRASHES),
        out=tmp_path,
    )
    code = run_verify(question, said.append)
    text = "\n".join(said)
    right, _, _ = (NODES[name].__doc__ or "").partition(":")
    # Only who promises one leader at a time can be safe
    is_praised = "safe" in text or "every execution returns to one" in " ".join(text.split())
    assert (code, is_praised) == {"Right": (0, True), "Wrong": (1, False), "Open": (3, False)}[right], text
