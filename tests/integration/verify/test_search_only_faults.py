"""Small algorithms, each with the verdict that only a search of all that its model allows can give."""

from pathlib import Path

import pytest

from bench.errors import BadInputError
from bench.verify.explorer.search import NONTERMINATION
from bench.verify.main import run_verify
from bench.verify.options import VerifyOptions

SAFE = "safe, and every execution ends with one leader"


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("name", "n", "code", "says"),
    [
        ("Roll", 3, 0, SAFE),
        ("First", 3, 1, "nothing more happens"),
        ("TimesOut", 2, 1, "two leaders"),
        ("InTime", 3, 0, SAFE),
        ("TooSoon", 2, 1, "two leaders"),
        ("Draws", 2, 1, "two leaders"),
        ("Polls", 2, 0, SAFE),
        ("Changes", 3, 0, SAFE),
        ("Circles", 2, 1, f"{NONTERMINATION}: steps "),
        ("Counts", 2, 1, NONTERMINATION),
        ("Unsaid", 2, 3, "this was never reached: Yes"),
        ("Declines", 2, 1, "no execution elects"),
        ("Moody", 3, 1, "two leaders"),
        ("Partly", 3, 1, "two leaders"),
    ],
)
def test_the_verdict_is_right(name: str, n: int, code: int, says: str, tmp_path: Path) -> None:
    """What is wrong is wrong again when its steps are replayed."""
    said: list[str] = []
    question = VerifyOptions(
        algorithms=(f"tests.faulty_algorithms.search_only_faults:{name}",), nodes=(n,), crashes=0, out=tmp_path
    )
    assert run_verify(question, said.append) == code
    assert says in "\n".join(said).replace("\n      ", " ")
    if "again: " in said[-1]:
        question.schedule = said[-1].partition(" --replay ")[2].partition("\n")[0].strip("'")
        again: list[str] = []
        assert run_verify(question, again.append) == 1
        assert says in again[0]


@pytest.mark.nightly
def test_a_timer_may_have_any_name() -> None:
    said: list[str] = []
    question = VerifyOptions(
        algorithms=(
            "tests.faulty_algorithms.search_only_faults:InTime",
            "tests.faulty_algorithms.search_only_faults:Notices",
        ),
        nodes=(2,),
    )
    assert run_verify(question, said.append) == 0
    unwrapped = [" ".join(text.split()) for text in said]
    found = [text.partition(": ")[2] for text in unwrapped if SAFE in text]
    assert len(found) == 2
    assert found[0] == found[1]


@pytest.mark.parametrize(("name", "attribute"), [("Holds", "finish"), ("Streams", "numbers")])
def test_what_cannot_be_compared_is_named(name: str, attribute: str) -> None:
    with pytest.raises(BadInputError, match=f"self.{attribute} of {name} cannot be copied and compared"):
        run_verify(
            VerifyOptions(algorithms=(f"tests.faulty_algorithms.search_only_faults:{name}",), nodes=(2,), crashes=0)
        )
