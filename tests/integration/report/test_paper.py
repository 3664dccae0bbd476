"""What `report --paper` writes fits a column, can be told apart in grey, and is LaTeX."""

import re
from pathlib import Path

import matplotlib as mpl
import pytest
from matplotlib.colors import to_rgb
from matplotlib.text import Text

from algorithms import ALGORITHMS
from bench._support.escaping import escape_latex
from bench.errors import ElectionBenchWarning
from bench.report.data.load import load_results
from bench.report.plots.paper import COLUMN_STYLE, choose_styles, plot_column, write_paper
from tests.helpers.fake_runs import make_trial, write_run


def test_a_run_becomes_figures_of_one_column_and_a_table(tmp_path: Path) -> None:
    names = ("bully", "ring", "my_x.py:A_b")
    rows = [make_trial(k, algorithm=names[k % 3], n=(4, 8)[k % 2], messages=9 + k) for k in range(24)]
    results = load_results(write_run(tmp_path / "run", rows))
    folder = write_paper(results)
    for file in folder.glob("*.pdf"):
        (width,) = re.findall(rb"/MediaBox \[ ?0 0 ([\d.]+)", file.read_bytes())
        assert 230 < float(width) < 252, "points: between a column of ACM and one of IEEE"
    assert {"messages-cold-start.pdf", "latency-cold-start.pdf"} <= {file.name for file in folder.iterdir()}
    assert r"A\_b & " in (folder / "table-8-nodes.tex").read_text()
    with mpl.rc_context(COLUMN_STYLE):
        texts = plot_column(results.textbook, "none", "messages").findobj(Text)
    assert min(text.get_fontsize() for text in texts if text.get_text()) >= 7.5


def test_captions_name_the_error_bars_and_tables_have_intervals_and_trial_counts(tmp_path: Path) -> None:
    rows = [make_trial(k, messages=60 + k) for k in range(5)]
    folder = write_paper(load_results(write_run(tmp_path / "run", rows)))
    messages, latency, table = re.findall(r"\\caption.*", (folder / "floats.tex").read_text())
    assert re.search("5 trials.*95.*confidence interval", messages)
    assert r"Error bars show 95\% confidence interval" in latency
    assert r"95\% confidence interval" in table
    (bully,) = re.findall("Bully.*", (folder / "table-8-nodes.tex").read_text())
    assert re.findall(r"[\d.]+", bully) == ["5", "5", "62", "60", "64", "9.00", "3.00", "15.0"]


def test_no_two_algorithms_look_alike_in_grey_and_none_is_pale() -> None:
    styles = choose_styles(ALGORITHMS).values()
    assert len({(style.marker, str(style.line)) for style in styles}) == len(ALGORITHMS)
    for style in styles:
        red, green, blue = (part**2.2 for part in to_rgb(style.colour))
        assert 0.2126 * red + 0.7152 * green + 0.0722 * blue < 0.23


def test_latex_prints_what_a_user_wrote() -> None:
    assert escape_latex(r"50% of_{a}\b") == r"50\% of\_\{a\}\textbackslash{}b"


@pytest.mark.parametrize(
    ("label", "written"),
    [
        ("Ω-ring, α ≤ 2", r"$\Omega$-ring, $\alpha$ $\leq$ 2"),
        ("\N{OHM SIGN}₂ ◇P", r"$\Omega$$_2$ $\diamondsuit$P"),
        ("Zu\N{COMBINING DIAERESIS}rich, 5 µs", "Zürich, 5 µs"),
    ],
)
@pytest.mark.filterwarnings("error")
def test_greek_letters_and_signs_become_commands(label: str, written: str) -> None:
    assert escape_latex(label) == written


def test_letters_that_need_a_package_stay_and_are_named() -> None:
    with pytest.warns(ElectionBenchWarning, match="pdflatex .*: ą Ж 環; "):
        assert escape_latex("Ж 環 ą é") == "Ж 環 ą é"
