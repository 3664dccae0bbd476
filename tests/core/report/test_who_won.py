"""A run on a graph, or with a node property, opens with who won."""

from dataclasses import replace

import numpy as np
import pytest

from bench.report.data.measures import MESSAGES
from bench.report.plots.drawing.graph_layout import lay_out
from bench.report.table.findings import list_findings
from bench.report.table.sheets import list_sheets
from bench.report.table.winner_sentences import describe_winners
from bench.trial.network.topology import get_graph
from tests.helpers.graph_runs import read_texts
from tests.helpers.graph_runs import star as star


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


@pytest.mark.parametrize(("name", "n"), [("line", 2), ("ring", 8), ("grid", 9), ("star", 6)])
def test_a_layout_draws_links_of_about_one_length(name, n):
    graph = get_graph(name, n, 0)
    points = lay_out(graph, None)
    lengths = [np.linalg.norm(points[a] - points[b]) for a, peers in enumerate(graph.neighbours) for b in peers]
    assert lengths == pytest.approx([1] * len(lengths), abs=0.2)
