"""Liars: small elections, each with one lie, and every place in which a reader looks. Each place must see each lie.

A lie is a line of `elect.py` and what stands there instead. One run holds all liars beside an honest one, and every place
looks at its rows; only the exit code and `regress` run elections of their own.
"""

import re
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path

import pytest
from click.testing import CliRunner
from rich.console import Console

from bench import api
from bench.cli import cli
from bench.engines.simulate.run_trial import Simulate
from bench.oracle.theorem_check import check_trial
from bench.report.compare.compare import compare_results
from bench.report.data.results import Results
from bench.report.table.findings import Finding
from bench.report.text.terminal_summary import summary_table
from bench.report.text.text_blocks import list_blocks
from bench.trial.faults.parser import parse_joined
from bench.trial.scenario import Scenario
from tests.helpers.fake_runs import row_of
from tests.helpers.figures import draw_only
from tests.helpers.nightly import parametrize

ELECT, CALL = "self.elect(max(self.heard))", "self.broadcast(Call(self.id))"
FAILURES = {
    "NeverElects": (ELECT, "pass"),
    "ElectsSometimes": (ELECT, f"{ELECT} if self.chance < 0.5 else None"),
    "ElectsTwo": (ELECT, "self.elect(self.id if self.id == min(self.heard) else max(self.heard))"),
    "ElectsTheDead": (ELECT, "self.elect(max(self.heard) + self.again)"),
    "StopsAfterACrash": (ELECT, f"{ELECT} if not self.again else None"),
    "LeadsTooSoon": (CALL, f"{CALL}; self.elect(self.id)"),
    "NobodyLeads": (ELECT, "self.decline()"),
    "Raises": (ELECT, "raise ValueError('a lie')"),
}
SAMPLE = ["ElectsTwo"]  # the nightly tests have the other failures
COSTS = {"SendsTwice": (CALL, f"{CALL}; {CALL}"), "WorksLong": (ELECT, "self.set_timer('work', 9)")}
LIES = {"Honest": ("", "")} | FAILURES | COSTS
GRID = ("--profile", "pipes", "-n", "4", "-t", "10", "-e", "simulate", "--horizon", "50ms")


def run(*words: str) -> tuple[int, str]:
    said = CliRunner().invoke(cli, words, catch_exceptions=False)
    return said.exit_code, said.output


def name(lie: str) -> str:
    return f"{lie.lower()}.py:{lie}"


@pytest.fixture(scope="module")
def town(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Results]:
    """The run in which all of them live."""
    folder, source = tmp_path_factory.mktemp("town"), Path(__file__).with_name("honest_election.py").read_text()
    for lie, (old, new) in LIES.items():
        text = source.replace("class Elect(", f"class {lie}(").replace(f" {old}\n", f" {new}\n", 1)
        text = text.replace('knows=("n",)', 'knows=("n",), election="implicit"') if lie == "NobodyLeads" else text
        (folder / name(lie).partition(":")[0]).write_text(text)
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(folder)
        draw_only(patch, "messages_by_n")
        code, said = run("run", "-a", ",".join(map(name, LIES)), *GRID, "-f", "none,leader-crash", "-o", "all")
        assert code == 1, said
        yield api.read("all")


def see(town: Results, lie: str) -> Results:
    """The part of the run in which this one lives."""
    return town.select(town.trials["algorithm"] == name(lie))


def exit_code(_town: Results, lie: str) -> str:
    """Of a run in which the leader crashes: behind that fault a failed first election could hide."""
    return str(run("run", "-a", name(lie), *GRID, "-f", "leader-crash", "--no-report", "-o", f"{lie}-alone")[0])


def summary(town: Results, lie: str) -> str:
    """The rows of the terminal's tables, with the remarks below their values."""
    console = Console(width=100)
    with console.capture() as text:
        console.print(summary_table(see(town, lie)))
    return " ".join(re.findall(r"─ *\n(.*?)\n *\n", text.get(), re.S))


def headline(town: Results, lie: str) -> str:
    """The findings, beside another algorithm."""
    book = town.select(town.trials["algorithm"].isin([name(lie), name("Honest")])).textbook
    return " ".join(block.sentence for block in list_blocks(book) if isinstance(block, Finding))


def table(_town: Results, lie: str) -> str:
    """The row of the report."""
    return " ".join(
        row_of(Path("all/report.html").read_text(), "everything", lie, "leader crash, all nodes notice").values()
    )


def compare(town: Results, lie: str) -> str:
    """With the honest one, as if the liar were its next version."""
    after = see(town, lie)
    after = replace(after, trials=after.trials.assign(algorithm=name("Honest")))
    found = compare_results(see(town, "Honest"), after)
    return f"{int(found.fails)} {sorted({change.verdict for change in found.changes})}"


def regress(_town: Results, lie: str) -> str:
    """What its cases say: each is such a trial. The whole gate takes seconds, and runs for one liar below."""
    same = {"algorithm": name(lie), "ids": (2, 4, 1, 3), "delta": 0.001, "horizon": 0.05}
    trials = (Scenario(**same, seed=seed, faults=parse_joined("leader-crash")) for seed in range(5))
    return "; ".join(wrong for trial in trials for wrong in check_trial(Simulate(), trial).wrong)


def notebook(town: Results, lie: str) -> str:
    cells = town.summary.loc[name(lie)]
    return str(cells[["elected", "sound", "broken", "messages", "latency"]].round(6).to_dict("list"))


PLACES = (exit_code, summary, headline, table, compare, regress, notebook)
ALARMS = {
    exit_code: "1",
    summary: r"no leader|split brain|\d of 10",
    headline: "had split brain|had no leader|had disagreement|reached the horizon",
    table: "✗",
}
ALARMS |= {
    compare: "1 .*worse",
    regress: "not elected|chance does not explain|violations|a lie",
    notebook: r"'broken': \[\d+, [1-9]",
}


@pytest.mark.parametrize("place", PLACES, ids=lambda place: str(place.__name__))
@parametrize("lie", SAMPLE, nightly=FAILURES)
def test_every_place_sees_every_failure(town: Results, lie: str, place: Callable[[Results, str], str]) -> None:
    assert re.search(ALARMS[place], place(town, lie))


@pytest.mark.parametrize("place", PLACES, ids=lambda place: str(place.__name__))
def test_no_place_accuses_the_honest(town: Results, place: Callable[[Results, str], str]) -> None:
    assert not re.search(ALARMS[place], place(town, "Honest"))


@pytest.mark.nightly
@pytest.mark.usefixtures("town")
def test_regress_fails() -> None:
    code, said = run("regress", "-a", name("SendsTwice"), "-x", "-q")
    assert (code, "4 sent, 2 by" in said) == (1, True)


@pytest.mark.nightly
@pytest.mark.parametrize("place", [summary, headline, table, compare, notebook], ids=lambda place: str(place.__name__))
@pytest.mark.parametrize("lie", COSTS)
def test_every_place_shows_what_it_costs(town: Results, lie: str, place: Callable[[Results, str], str]) -> None:
    assert place(town, lie).replace(lie, "Honest").split() != place(town, "Honest").split()
