"""What `report --paper` writes fits a column, can be told apart in grey, and is LaTeX."""

import re
import shutil
import subprocess
from pathlib import Path

import matplotlib as mpl
import pytest
from matplotlib.colors import to_rgb
from matplotlib.figure import Figure
from matplotlib.text import Text

from algorithms import ALGORITHMS
from bench import api
from bench._support.escaping import LATEX, escape_latex, format_latex_comment
from bench._support.latex_characters import UNSUPPORTED
from bench.errors import ElectionBenchWarning
from bench.report.data.load import load_results
from bench.report.data.measures import LATENCY, MESSAGES, Measure
from bench.report.data.results import Results
from bench.report.plots.paper import COLUMN_STYLE, choose_styles, plot_column, tabulate_fault, write_paper
from tests import ROOT
from tests.helpers.crash_trials import crashes
from tests.helpers.fake_runs import make_trial, write_run
from tests.helpers.figures import list_open
from tests.helpers.needs import need
from tests.helpers.written_runs import run_of

PAPER = r"""\documentclass[10pt,twocolumn]{article}
\usepackage[margin=0.75in,columnsep=0.33in]{geometry}  % columns of 3.33 inches, as ACM has them
\usepackage{graphicx,booktabs}
\begin{document}"""


def plot_fault_free(results: Results, measure: Measure) -> Figure:
    return plot_column(tabulate_fault(results.textbook, "none", measure))


def test_a_run_becomes_figures_of_one_column_and_a_table(tmp_path: Path) -> None:
    names = ("bully", "ring", "my_x.py:A_b")
    rows = [make_trial(k, algorithm=names[k % 3], n=(4, 8)[k % 2], messages=9 + k) for k in range(24)]
    results = load_results(write_run(tmp_path / "run", rows))
    folder = write_paper(results)
    for file in folder.glob("*.pdf"):
        (width,) = re.findall(rb"/MediaBox \[ ?0 0 ([\d.]+)", file.read_bytes())
        spans_both_columns = file.name in ("messages-by-kind.pdf", "ratios.pdf")
        assert 230 < float(width) < 252 or spans_both_columns, "points: between a column of ACM and one of IEEE"
    assert {"messages-cold-start.pdf", "latency-cold-start.pdf"} <= {file.name for file in folder.iterdir()}
    assert r"A\_b & " in (folder / "table-8-nodes.tex").read_text()
    with mpl.rc_context(COLUMN_STYLE):
        texts = plot_fault_free(results, MESSAGES).findobj(Text)
    assert min(text.get_fontsize() for text in texts if text.get_text()) >= 7.5


@pytest.mark.nightly
def test_captions_name_the_error_bars_and_tables_have_intervals_and_trial_counts(tmp_path: Path) -> None:
    rows = [make_trial(k, messages=60 + k) for k in range(5)]
    folder = write_paper(load_results(write_run(tmp_path / "run", rows)))
    messages, latency, _, table = re.findall(r"\\caption.*", (folder / "floats.tex").read_text())
    assert re.search("5 trials.*95.*confidence interval", messages)
    assert r"Error bars show 95\% confidence interval" in latency
    assert r"95\% confidence interval" in table
    (bully,) = re.findall("Bully.*", (folder / "table-8-nodes.tex").read_text())
    assert re.findall(r"[\d.]+", bully) == ["5", "5", "62", "60", "64", "9.00", "3.00", "15.0"]


@pytest.mark.nightly
def test_a_caption_has_the_main_conditions_and_its_note_the_others(tmp_path: Path) -> None:
    options = {"algorithms": "ring,raft", "nodes": 3, "trials": 2, "faults": "partition:leader-alone,for=1s"}
    folder = write_paper(api.run(**options, engine="simulate", profile="default", out=tmp_path / "run"))
    table = (folder / "floats.tex").read_text().split(r"\begin{table}")[-1]
    assert re.search(r"\\caption.*link delay 20ms; timeouts from 250 ms", table)
    assert re.search(r"\\scriptsize.*restarts the one-shot elections of Ring.*Split brain: ", table)
    assert re.search(r"\\scriptsize.*Parameters: .*raft.pre\\_vote=on", table)
    assert "Bold marks" not in table, "a partition has no ranking"


def test_a_line_break_does_not_end_a_comment() -> None:
    assert format_latex_comment("a\nb\rc") == "% a b c"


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


@pytest.mark.nightly
@pytest.mark.parametrize("run", ["small_bench", "systems"])
def test_everything_fits_a_column_of_a_paper(tmp_path: Path, small_bench: Path, run: str) -> None:
    """LaTeX itself says what is wider or higher than a page of two columns has room for."""
    need("pdflatex")
    source = small_bench if run == "small_bench" else ROOT / "results" / run
    folder = write_paper(load_results(Path(shutil.copytree(source, tmp_path / run))))
    # The tables of the failover time are written only for documents that already include them
    files = {*folder.iterdir()} - {*folder.glob("table-*-failover*.tex")}
    if run == "small_bench":
        assert {"failure-patterns", "every-cut"} <= set(list_included(folder))
    assert (folder / "floats.tex").read_text().count(r"\caption") == len(files) - 1 > 3
    floats = rf"\newcommand{{\benchdir}}{{{run}/paper}}\input{{\benchdir/floats}}"
    (tmp_path / "paper.tex").write_text("\n".join([PAPER, floats, r"\end{document}"]))
    command = ["pdflatex", "-interaction=nonstopmode", "-halt-on-error", "paper.tex"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout[-2000:]
    assert re.findall("(?:Overfull|Float too large).*", done.stdout) == []


@pytest.mark.nightly
def test_a_table_keeps_the_length_of_a_split_brain(tmp_path: Path) -> None:
    rows = [make_trial(0, fault="partition:minority,for=3s", failover_s=0.3, overlap_s=2.1)]
    folder = write_paper(load_results(write_run(tmp_path / "run", rows)))
    assert "split brain, 2.10 s" in (folder / "table-8-nodes-failover.tex").read_text()


def test_equal_series_stand_side_by_side(tmp_path: Path) -> None:
    rows = [make_trial(k, ("bully", "ring")[k % 2], n=(4, 8)[k // 2]) for k in range(4)]
    (axis,) = plot_fault_free(load_results(write_run(tmp_path / "run", rows)), MESSAGES).axes
    bully, ring = axis.lines
    assert list(bully.get_ydata()) == list(ring.get_ydata())
    left, right = (line.get_transform().transform(line.get_xydata())[:, 0] for line in (bully, ring))
    assert all(right > left + 2), "pixels"


def test_a_legend_shows_a_name_that_begins_with_an_underscore(tmp_path: Path) -> None:
    rows = [make_trial(k, algorithm="my.py:_Mine", n=4 + k) for k in range(4)]
    figure = plot_fault_free(load_results(write_run(tmp_path / "run", rows)), MESSAGES)
    assert [text.get_text() for text in figure.legends[0].get_texts()] == ["_Mine"]


def test_the_axis_shows_each_error_bar_to_its_end(tmp_path: Path) -> None:
    rows = [make_trial(k, elect_s=0.2 if k == 5 else 0.1, agree_s=0.0) for k in range(6)]
    (axis,) = plot_fault_free(load_results(write_run(tmp_path / "run", rows)), LATENCY).axes
    assert axis.get_xlim()[1] >= 200


@pytest.mark.nightly
def test_every_character_without_a_warning_compiles(tmp_path: Path) -> None:
    need("pdflatex")
    letters = [it for it in map(chr, range(0x20, 0x3000)) if it in LATEX or not UNSUPPORTED.match(it)]
    texts = [escape_latex(" ".join(letters[first : first + 40])) for first in range(0, len(letters), 40)]
    body = [rf"\begin{{table}}[h]\caption{{{it}}}\textbf{{{it}}}\end{{table}}\clearpage" for it in texts]
    (tmp_path / "paper.tex").write_text("\n".join([PAPER, *body, r"\end{document}"]), encoding="utf-8")
    command = ["pdflatex", "-interaction=nonstopmode", "-halt-on-error", "paper.tex"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, errors="replace", check=False)
    assert done.returncode == 0, done.stdout[-2000:]


def list_included(folder: Path) -> list[str]:
    """List the figures that have a float and a file."""
    stems = re.findall(r"\\includegraphics.*/(.*)\.pdf", (folder / "floats.tex").read_text())
    return [stem for stem in stems if (folder / f"{stem}.pdf").read_bytes().startswith(b"%PDF")]


@pytest.mark.nightly
def test_a_run_of_every_cut_has_a_float(tmp_path: Path) -> None:
    options = {"algorithms": "bully", "nodes": 3, "trials": 1, "faults": "cut:every", "engine": "simulate"}
    assert list_included(write_paper(api.run(**options, profile="default", out=tmp_path / "run"))) == ["every-cut"]


@pytest.mark.nightly
@pytest.mark.parametrize("sizes", [[8], [4, 8]])
def test_each_open_figure_has_a_version_for_a_paper(tmp_path: Path, sizes: list[int]) -> None:
    run = run_of(tmp_path / "run", *(crashes(name, n=n) for name in ("bully", "raft") for n in sizes))
    folder = write_paper(run)
    captions = re.findall(r"\\caption{(.*)", (folder / "floats.tex").read_text())[: len(list_included(folder))]
    patterns = {
        "messages_by_n": "Messages",
        "latency_by_n": "Downtime(?!.*Each dot)",
        "downtime_by_trial": "Downtime.*Each dot is a trial",
        "messages_by_kind": "Which messages are sent",
        "failure_patterns": "Failure patterns",
    }
    assert len(list_open(run)) >= 3
    for stem in list_open(run):
        assert sum(bool(re.match(patterns[stem], caption)) for caption in captions) == 1, (stem, captions)
