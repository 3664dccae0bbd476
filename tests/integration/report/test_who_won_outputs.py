"""Who won, in the plots, sweeps and comparisons of a run on a graph."""

import election_bench as eb
import networkx as nx
import pytest

from bench.plotting.figure_style_and_save import save_figure
from bench.report.compare.compare import compare_runs
from bench.report.compare.output import judge_comparison
from bench.report.data.load import load_results
from bench.report.data.winners import count_wins, select_one_graph
from bench.report.plots.paper import write_paper
from bench.report.plots.render import list_figures
from bench.report.plots.who_won import plot_wins_by_node
from bench.report.table.questions import list_sweep_tables
from bench.report.table.sheets import list_sheets
from tests.helpers.graph_runs import SIMULATED, read_texts
from tests.helpers.graph_runs import star as star


def test_the_plots_begin_with_them(star):
    stems = [spec.stem for spec, _ in list_figures(star)]
    assert stems[:4] == ["wins_by_node", "messages_by_n", "leader_battery_by_n", "leader_distance_by_n"]


def test_the_graph_has_each_nodes_fraction_of_wins(star):
    part = select_one_graph(star.textbook.plotted)
    won = star.trials.loc[star.trials["algorithm"] == "raft", "leader_position"]
    assert count_wins(part, "raft").to_dict() == {it: (won == it).mean() for it in won}
    _, bully, _ = plot_wins_by_node(part).axes
    assert [it.get_text() for it in bully.texts] == ["node 0: 100%", "node 1", "node 2", "node 3"]


@pytest.mark.nightly
def test_labels_without_a_glyph_get_one_line_and_stay_text_in_svg(tmp_path):
    options = SIMULATED | {"algorithms": "bully", "trials": 1}
    run = eb.run(profile="pipes", topology=nx.path_graph(["東京", "Oslo"]), out=tmp_path / "run", **options)
    figure = plot_wins_by_node(select_one_graph(run.textbook.plotted))
    save_figure(figure, tmp_path / "wins.svg")
    assert ">東京" in (tmp_path / "wins.svg").read_text("utf-8")
    with pytest.warns(eb.ElectionBenchWarning, match="the font lacks '京東'") as caught:
        [save_figure(figure, tmp_path / name) for name in ("wins.png", "wins.pdf")]
    assert len(caught) == 1


def test_a_sweep_has_them_too(tmp_path):
    run = eb.run(profile="pipes", topology="line", nodes=4, latency="1ms,2ms", trials=1, out=tmp_path, **SIMULATED)
    names = [table.panels[0].measure.name for table in list_sweep_tables(run)]
    assert names == ["Messages", "Leader distance", "Latency"]


@pytest.mark.nightly
def test_without_the_option_the_conditions_say_whose_graph_it_is(tmp_path):
    run = eb.run(profile="pipes", nodes=4, trials=1, out=tmp_path, **SIMULATED)
    (sheet,) = list_sheets(run.textbook.main)
    assert "graph grid for FloodMax, and their own links for the others" in sheet.conditions
    assert not {"wins_by_node", "leader_distance_by_n"} & {it.stem for it, _ in list_figures(run)}


def test_graphs_of_many_links_have_short_names_and_stay_apart(tmp_path):
    graphs = ["/".join(f"{a}-{(a + step) % 11}" for a in range(11)) for step in (1, 2)]
    run = eb.run(profile="pipes", topology=graphs, trials=1, out=tmp_path, **SIMULATED)
    assert run.trials["topology"].unique().tolist() == graphs
    assert [len(name) < 40 for name in run.trials["fault"].unique()] == [True, True]
    assert select_one_graph(run.textbook.plotted).trials.empty


def test_an_overlay_on_the_grid_is_not_pooled_with_the_algorithms_own_links(tmp_path):
    eb.run(profile="pipes", nodes=4, trials=1, out=tmp_path / "own", **SIMULATED)
    eb.run(profile="pipes", nodes=4, trials=1, seed=2, topology="grid", out=tmp_path / "grid", **SIMULATED)
    trials = load_results(tmp_path / "own", tmp_path / "grid").trials
    assert trials.loc[trials["algorithm"] == "raft", "fault"].tolist() == ["none", "none · topology grid"]


def test_a_graph_that_falls_apart_is_named_as_the_cause(tmp_path):
    options = SIMULATED | {"faults": "leader-crash", "ids": "1,5,2,3,4"}
    run = eb.run(profile="pipes", topology="line", nodes=5, trials=2, out=tmp_path, **options)
    said = read_texts(run)
    assert "The graph fell apart in 2 of 2 trials of FloodMax" in said
    assert "FloodMax had split brain" in said
    assert "to the end" in [text.get_text() for text in eb.draw(run, "failure_patterns").axes[0].texts]
    (sheet,) = list_sheets(run.textbook.main)
    assert sheet.sections[0].endings["flood_max"].details[-1].endswith("to the end")


@pytest.mark.nightly
def test_a_failed_comparison_names_an_edited_graph(tmp_path):
    runs = []
    for name, extra in (("before", ""), ("after", "b,c\n")):
        (tmp_path / name).mkdir()
        path = tmp_path / name / "net.csv"
        path.write_text(f"source,target\na,b\na,c\na,d\n{extra}")
        runs.append(
            eb.run(
                profile="pipes",
                topology=path,
                trials=6,
                out=tmp_path / name / "run",
                **SIMULATED | {"algorithms": "flood_max"},
            )
        )
    verdict = judge_comparison(compare_runs(*(run.folder for run in runs)))
    assert verdict.outcome == "FAIL"
    assert verdict.reason.endswith("the network has changed, too: net.csv")


@pytest.mark.nightly
def test_a_comparison_notes_other_winners_and_another_graph_of_the_same_name(tmp_path):
    runs = []
    for name, delay in (("before", 1), ("after", 9)):
        (tmp_path / name).mkdir()
        path = tmp_path / name / "net.csv"
        path.write_text(f"source,target,delay_ms\na,b,{delay}\n")
        runs.append(eb.run(profile="pipes", topology=path, trials=6, out=tmp_path / name / "run", **SIMULATED))
    notes = compare_runs(*(run.folder for run in runs)).notes
    assert "another network under the same name: net.csv" in notes
    assert "other winners: Bully, none · net.csv, n = 2: leader distance 1.00 → 9.00 ms" in notes


@pytest.mark.nightly
def test_a_paper_gets_the_winners_measures(star):
    written = {path.name for path in write_paper(star).iterdir()}
    assert {"leader-battery-cold-start.pdf", "leader-distance-cold-start.pdf"} <= written
