"""A run on a graph, or with a node property, opens with who won."""

from dataclasses import replace

import election_bench as eb
import pytest

from bench.report.data.measures import MESSAGES
from bench.report.table.findings import list_findings
from bench.report.table.sheets import list_sheets
from bench.report.table.winner_sentences import describe_winners
from bench.report.text_blocks import list_blocks

SIMULATED = {"engine": "simulate", "faults": "none", "algorithms": "flood_max,bully,raft"}


@pytest.fixture(scope="module")
def star(tmp_path_factory):
    """Return a run in which the highest id is the centre of a star, and has the lowest battery."""
    options = {"nodes": 4, "ids": "descending", "properties": "battery=10/50/60/70", "trials": 12}
    out = tmp_path_factory.mktemp("star")
    return eb.run(topology="star", latency="6ms", out=out, **options, **SIMULATED)


def read_texts(results):
    return " ".join(getattr(block, "text", "") for block in list_blocks(results, is_brief=True))


def test_the_scorecard_has_the_winners_measures_beside_the_messages(star):
    (sheet,) = list_sheets(star.textbook.main)
    (section,) = sheet.sections
    messages, battery, distance, *_ = section.scored
    assert (messages, battery.name, distance.name) == (MESSAGES, "Leader battery", "Leader distance")
    assert section.columns[battery]["bully"].value == 10
    assert section.columns[distance]["bully"].value == pytest.approx(0.006)
    # Nobody knows whether much of a property is good
    assert not any(cell.is_best for cell in section.columns[battery].values())
    assert "graph star" in sheet.conditions
    for text in (sheet.conditions, read_texts(star)):
        assert "Bully and Raft need a complete graph, so they run as overlays" in text


def test_the_first_finding_names_the_winner_and_the_yardsticks(star):
    topic, text = list_findings(star.textbook)[0]
    assert topic == "Who won"
    assert "Bully elected node 0 in 12 of 12 trials" in text
    # A leaf is 6, 12 and 12 ms from the others, so the mean of all four nodes is (6 + 3 * 10) / 4
    assert "6.00 ms (node 0), and a random node has 9.00 ms" in text


def test_an_invalid_trial_has_no_winner(star):
    invalid = replace(star, trials=star.trials.assign(invalid=True))
    assert describe_winners(invalid.textbook) == []
