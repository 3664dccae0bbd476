"""The pages on real systems say no measured number that no row has.

Their tables and most sentences are printed from the rows, and `tests/project/test_docs.py` prints them again. What
stands between them may only repeat these, or name a setting.
"""

import re
from collections import Counter

import pytest

from bench.trial.row import SystemTrial
from tests.helpers.fake_system_runs import systems
from tests.tools.docs.pages import DOCS
from tests.tools.docs.system_pages import write
from tests.tools.studies.systems import MIN_TRIALS, merge_rows

PRINTED = re.compile(r"<!-- \$ .*?<!-- end -->", re.DOTALL)
LINK = re.compile(r"\]\([^)]*\)")
AMOUNT = re.compile(r"(?<![\w.])\d[\d,.]*(?: to \d[\d.]*)? (?:ms|s|minutes|GB|MB)\b")
SETTINGS = {  # and limits of other programs; each page links or names where they stand
    "choose": {
        "10 ms": "how often this suite looks whether a program has exited",
        "3 s": "the deadline of the programs",
        "13 s": "the lease of Kubernetes minus its retry period",
        "6 minutes": "twice Sentinel's default `failover-timeout`",
        "30 s": "its default `down-after-milliseconds`",
        "5 s": "Sentinel's `down-after-milliseconds`",
        "10 s": "the period in which systemd counts starts",
        "15 s": "the lease of Kubernetes' own components",
        "2 s": "their retry period",
        "4 s": "the shortest session of ZooKeeper",
    },
    "systems": {
        **dict.fromkeys(("3 s", "15 s"), "a TTL"),
        **dict.fromkeys(("2 s", "25 s", "66 s"), "the duration of a fault"),
        **dict.fromkeys(("5 s", "10 s"), "a setting of Redis"),
        **dict.fromkeys(("2 ms", "10 ms", "50 ms"), "how often this suite looks"),
        "0.5 ms": "the shortest split brain",
        "56 ms": "the largest difference from a system's own log",
    },
}


def find_untold(page: str, text: str) -> set[str]:
    """Amounts in the sentences of a page that are neither printed on it nor settings."""
    printed = " ".join(PRINTED.findall(text))
    sentences = LINK.sub("]", " ".join(PRINTED.sub("", text).split()))
    amounts = set(AMOUNT.findall(sentences))
    return {it for it in amounts - SETTINGS[page].keys() if not re.search(rf"(?<![\d.]){re.escape(it)}", printed)}


@pytest.mark.quick
@pytest.mark.parametrize("page", SETTINGS)
def test_no_sentence_has_a_number_of_its_own(page: str) -> None:
    text = (DOCS / f"{page}.md").read_text()
    assert not find_untold(page, text)
    assert find_untold(page, f"{text}\nNobody leads for 7.77 s.") == {"7.77 s"}


@pytest.mark.quick
def test_each_piece_of_advice_has_trials() -> None:
    assert not re.search("—|nan|of 0|not tested", write("edges") + write("choices"))


@pytest.mark.quick
def test_a_complete_cell_of_the_real_system_joins_the_stored_one() -> None:
    def cell(name: str, time: float, reps: int, fault: str = "leader-crash", version: str = "1") -> list[SystemTrial]:
        return systems((name, fault, time, 0, 0, 1.0), reps=reps, version=version)

    fake = "a stand-in"
    old = [*cell("etcd", 1, 20), *cell("nats", 1, 20), *cell("lease", 1, 5, "none", fake), *cell("other", 1, 5)]
    new = [*cell("etcd", 2, 5), *cell("nats", 2, 4), *cell("lease", 2, 5), *cell("other", 2, 5, version=fake)]
    merged = Counter((row.algorithm, int(row.leaderless_s)) for row in merge_rows(old, new, MIN_TRIALS))
    assert merged == {("etcd", 1): 20, ("etcd", 2): 5, ("nats", 1): 20, ("lease", 2): 5, ("other", 1): 5}


@pytest.mark.quick
def test_a_longer_fault_replaces_only_trials_that_found_nothing() -> None:
    short = ("etcd-lease", "service-split:for=2s", 0, 0, 0, 1.0)
    old = [*systems(short), *systems(short, reps=1, overlap_s=0.3)]
    new = systems(("etcd-lease", "service-split:for=10s", 0, 0, 0, 1.0), reps=5)
    assert [row.overlap_s for row in merge_rows(old, new, MIN_TRIALS)] == [0.3, 0, 0, 0, 0, 0]
    assert len(merge_rows(new, new, MIN_TRIALS)) == 10, "a rerun must not replace trials without a successor"
