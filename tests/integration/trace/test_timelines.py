"""The text, the diagram and the player show the links that the injector recorded."""

import pytest

from bench.runs.storage.reader import read_events
from bench.trace.diagram_layout import list_cuts
from bench.trial.network.link_sets import list_links
from tests import ROOT
from tests.helpers.in_process import succeed
from tests.helpers.traces import simulated

TIMELINE = "cut:0/1,for=30ms+loss:0.5,on=2-to-3,at=5ms,for=10ms+crash:4,for=9ms+crash:4,at=5ms,for=9ms"
TRACE = ("trace", "--profile", "pipes", "-a", "raft", "-n", "5", "--ids", "ascending", "-e", "simulate", "-f", TIMELINE)


def test_a_trace_names_the_links():
    text = succeed(*TRACE).stdout
    assert "links between 1, 2 and 3, 4, 5\n" in text
    assert "links from 3 to 4\n" in text
    assert text.count("crashes") == text.count("recovers") == 1


@pytest.mark.parametrize("suffix", ["svg", "html", "json"])
def test_a_diagram_and_a_player_show_a_timed_loss(suffix, tmp_path):
    file = tmp_path / f"trial.{suffix}"
    succeed(*TRACE, "-o", str(file))
    assert "loss:0.5" in file.read_text()


@pytest.mark.parametrize(
    ("fault", "lengths"),
    [
        ("cut:0,for=50ms+cut:1,at=10ms,for=10ms", [50, 10]),
        ("crash:f1+cut:f4,for=10ms+cut:f1,at=20ms,for=30ms", [30]),  # there is no f4
    ],
)
def test_each_band_of_a_diagram_ends_when_its_own_cut_heals(fault, lengths):
    assert [round((end - start) / 1e6) for start, end in list_cuts(simulated("raft", 5, fault))] == lengths


@pytest.mark.parametrize("run", ["corrected_faults", "schema-7-timeline"])
def test_a_stored_cut_has_the_links_that_dropped_its_messages(run):
    events = read_events(ROOT / "tests" / "stored_runs" / run, 4).events
    (cut,) = (it for it in events if it.what == "cut")
    (heal,) = (it for it in events if it.what == "heal")
    sends = [it for it in events if it.what == "send" and cut.time < it.time < heal.time]
    dropped = {it.message for it in events if it.what == "drop"}
    assert dropped
    assert all((it.message in dropped) == ((it.node, it.peer) in list_links(cut.links)) for it in sends)
