"""Hold the page, the terminal, Markdown, LaTeX and the notebook against each other, over a random run.

Real systems are held against the table of all cells. Each output is read back from its text. Markdown is the one that
the others are compared with, and `tests/tools/fuzz_claims` holds the table itself against the rows.
"""

import html
import re
from collections import Counter
from random import Random

import pytest
from rich.console import Console

from bench import api
from bench._support.escaping import escape_latex
from bench.report.all_cells import list_everything
from bench.report.data.load import load_results
from bench.report.html_report import build_report
from bench.report.markdown_summary import list_markdown_parts
from bench.report.plots.latex import describe_run, list_algorithm_tables, list_axis_tables
from bench.report.plots.paper import choose_systems
from bench.report.systems.failover_matrix import list_matrices
from bench.report.systems.text_table import SYSTEM_COLUMNS, list_systems
from bench.report.table.findings import Finding
from bench.report.table.outcomes import Outcome
from bench.report.table.questions import count_successes, list_size_tables, list_sweep_tables
from bench.report.terminal_summary import summary_table
from bench.report.text_blocks import list_blocks
from tests.helpers.written_runs import run_of, system_trials, trials
from tests.tools.fuzz_claims.chosen import choose_classes, choose_history
from tests.tools.fuzz_claims.made import Run, write

pytestmark = pytest.mark.usefixtures("no_figures")
OUTCOME = "|".join(outcome.value for outcome in Outcome if outcome is not Outcome.ONE_LEADER)
FAULTS = [
    "none",
    "leader-crash",
    "cascade:2",
    "leader-crash+loss:0.2",
    "pause:leader,for=40ms",
    "partition:halves,for=40ms",
    "partition:minority,for=8ms",
    "partition:leader-alone,for=40ms",
]


def write_random_run(folder, seed):
    """Return made-up rows for an even seed, and a small simulation for an odd one."""
    rng = Random(seed)
    if seed % 2 == 0:
        write(folder, choose_history(rng, Run(tuple(choose_classes(rng)))))
        return load_results(folder)
    names = rng.sample(["bully", "ring", "chang_roberts", "raft", "paxos", "omega"], 3)
    initiators = rng.choice(["all", "spread"])
    options = {"faults": rng.sample(FAULTS, 4), "initiators": initiators, "seed": seed, "horizon": "300ms"}
    return api.run(algorithms=names, nodes=5, trials=5, engine="simulate", out=folder, **options)


def plain(markup):
    return " ".join(html.unescape(re.sub("<[^>]+>", " ", markup)).split())


def read_html(tables):
    """Return the rows of some tables, each as its cells."""
    rows = re.findall(
        r"<tr[ >].*?</tr>", re.sub(r"<thead>.*?</thead>|<tfoot>.*?</tfoot>", "", tables, flags=re.S), re.S
    )
    return [re.findall(r'<t[hd](?! class="where")[ >].*?</t[hd]>', row, re.S) for row in rows]


def number(text):
    """Return the number that a cell begins with."""
    found = re.match(r"[\d,.]*\d", text)
    return found[0] if found else None


class Markdown:
    """What the Markdown of a run says."""

    def __init__(self, results):
        parts = [re.sub(r"\\(.)", r"\1", part.replace("**", "<b>")) for part in list_markdown_parts(results)[1:]]
        self.findings = [line[2:] for part in parts if part.startswith("- ") for line in part.splitlines()]
        self.warnings = "" if parts[0].startswith(("- ", "| ")) else parts[0]
        tally = r"Of the run's .*?\)(; the horizon stopped [\d,]+)?\."  # of failed trials
        self.alarms = re.sub(tally, "", self.warnings)
        self.tables = [part for part in parts if part.startswith("| ")]
        self.notes = parts[-1]
        # The tables of one size; a sweep may have only those along its axis
        sizes = [re.match(r"\| (?:Failover, |Downtime, )?([\d,]+) node", table) for table in self.tables]
        self.sheet_tables = [size.string for size in sizes if size]
        self.n = next((size[1] for size in sizes if size), None)
        self.titles = [table.split("|")[1].strip() for table in self.tables]
        self.cells = []  # row, column, text
        for table in self.tables:
            heads, _, *rows = ([it.strip() for it in line[1:-1].split("|")] for line in table.splitlines())
            self.cells += [(row[0], *it) for row in rows for it in zip(heads[1:], row[1:], strict=True) if it[1]]

    @property
    def bold(self):
        return Counter((row, number(text[3:])) for row, _, text in self.cells if text.startswith("<b>"))

    @property
    def numbers(self):
        return Counter(filter(None, (number(text.removeprefix("<b>")) for _, _, text in self.cells)))

    @property
    def outcomes(self):
        return Counter(found for _, _, text in self.cells for found in re.findall(OUTCOME, text))


def check_terminal(results, said):
    """It is brief: of a sweep it has one measure, and of the others no hops and no messages in the matrix."""
    console = Console(width=2000, force_terminal=True, color_system="standard")
    with console.capture() as captured:
        console.print(summary_table(results, 2000))
    bold = Counter(map(number, re.findall(r"\x1b\[1m *([^\x1b ]+)", captured.get())))
    assert bold <= Counter(value for _, value in said.bold.elements())
    if list_sweep_tables(results):
        return
    text = " ".join(re.sub(r"\x1b\[[\d;]*m", "", captured.get()).split())
    assert all(sentence in text for sentence in said.alarms.strip().split(". "))
    findings = [block for block in list_blocks(results) if isinstance(block, Finding)]
    assert [finding.sentence for finding in findings] == said.findings
    assert all(f"{finding.topic} {finding.text}" in text for finding in findings)
    grids = " ".join(map(str, summary_table(results, 2000).columns[0].cells))
    assert Counter(re.findall(OUTCOME, grids)) == said.outcomes
    shown = [text.removeprefix("<b>") for _, head, text in said.cells if not head.startswith("Hops")]
    assert Counter(filter(None, map(number, shown))) <= Counter(map(number, grids.replace(" ms", "").split()))


def check_notebook(results, said):
    page = results._repr_html_()
    text = plain(re.sub("<table>.*?</table>", "", page))
    assert all(sentence in text for sentence in (*said.findings, said.warnings, *said.notes.split(". ")))
    cells = [plain(cell.replace("<br>", ", ")) for row in read_html(page) for cell in row[1:] if "<td>" in cell]
    assert [*filter(None, cells)] == [text.replace("<b>", "") for _, _, text in said.cells]
    assert page.count("<b>") == said.bold.total()


def check_page(results, said):
    page = build_report(results).read_text()
    card = "".join(re.findall(r'<section class="scorecard" data-n="\d+">.*?</section>', page, re.S))
    matrix = re.search(r'<div data-n="\d+">.*?</table>', page, re.S)
    # The page puts the tallies of failed trials below the scorecard, but in no fold
    unfolded = page.partition('<section id="growth"')[0]
    warnings = [plain(text) for text in re.findall(r'<p class="(?:alarm|warning|tally)">(.*?)</p>', unfolded, re.S)]
    assert " ".join(sorted(warnings, key=said.warnings.index)) == said.warnings
    findings = re.findall(r"<dt>(.*?)</dt>\s*<dd>(.*?)</dd>", page.partition("<section")[0], re.S)
    assert [Finding(*map(plain, parts)).sentence for parts in findings] == said.findings

    by_axis = re.findall(r'<div class="wide by-axis".*?</div>', page, re.S)
    rows = read_html("".join([card, *by_axis]))
    label = r'(?:</i>|"row">)([^<\n]+)'
    bold = [(row[0], cell) for row in rows for cell in row[1:] if re.match(r'<td class="(\w+ )*best', cell)]
    assert Counter((html.unescape(re.search(label, th)[1]), number(plain(td))) for th, td in bold) == said.bold
    patterns = read_html(matrix[0]) if matrix and len(said.sheet_tables) > ("<table" in card) else []
    cells = [plain(cell) for row in (*rows, *patterns) for cell in row[1:]]
    assert said.numbers <= Counter(map(number, cells))
    assert set(re.findall(OUTCOME, " ".join(cells))) == set(said.outcomes)


def check_latex(results, said):
    assert describe_run(results).startswith(said.warnings)
    tables = [it for it in list_algorithm_tables(results.textbook.main) if f"-{said.n}-nodes" in it.stem]
    sweeps = list_sweep_tables(results)
    for by_axis in [*(sweeps and count_successes(sweeps)), *list_size_tables(results.textbook.main)]:
        titles = tuple(f"{title}." for title in said.titles)
        tables += [table for table in list_axis_tables(by_axis, "") if table.caption.startswith(titles)]
    text = "\n".join(table.tabular for table in tables)
    lines = [line.removesuffix(r" \\").split(" & ") for line in text.splitlines() if " & " in line]
    bold = Counter((it[0], value) for it in lines for value in re.findall(r"\\textbf\{(.*?)\}", " ".join(it)))
    # A column of a paper has no room for the hops
    shown = [(row, text[3:]) for row, head, text in said.cells if "<b>" in text and not head.startswith("Hops")]
    assert bold == Counter((escape_latex(row), number(text)) for row, text in shown)
    # Beside split brain, the column `Elected` says how many trials had no leader
    in_column = sum("no leader" in cell and "split brain" in cell for _, _, cell in said.cells)
    # A scorecard says it in place of the downtime, and again as the outcome
    repeated = sum(head.startswith("Downtime, ms (") and "no leader" in cell for _, head, cell in said.cells)
    outcomes = said.outcomes - Counter({"no leader": in_column + repeated})
    assert Counter(re.findall(OUTCOME, text)) >= outcomes
    assert set(outcomes) <= set(re.findall(OUTCOME, text)) <= set(said.outcomes)
    conditions = re.search(r"(Medians|Cells) of [^;]*", said.notes)[0].rpartition("trial")[2].removeprefix("s")
    assert all(conditions in table.caption for table in tables)


CHECKS = (check_terminal, check_notebook, check_page, check_latex)


@pytest.mark.parametrize("seed", [0])
def test_all_outputs_say_the_same(tmp_path, seed):
    results = write_random_run(tmp_path / "run", seed)
    said = Markdown(results)
    for check in CHECKS:
        check(results, said)


# -- comparisons and real systems ------------------------------------------------------------------------------------

# Of twelve trials of an isolated leader, how many have two leaders; the first of each pair has a quorum
AFFECTED = [0, 2, 12]
SUBJECTS = {"algorithms": (trials, "raft", "bully"), "systems": (system_trials, "etcd", "redis-lock")}


def write_partitions(folder, subjects, affected, failover_s):
    make, *names = SUBJECTS[subjects]
    columns = {
        "fault": "partition:leader-alone,for=9s",
        "overlap_s": [3.0] * affected + [0.0] * (12 - affected),
        "failover_s": [failover_s + step / 100 for step in range(12)],
        "leaderless_s": failover_s / 2,
    }
    return run_of(folder, *(make(name, **columns) for name in names))


def read_all_cells(results):
    table = list_everything(results)
    return {row[0].lower(): dict(zip(table.heads, row, strict=True)) for row in table.rows}


@pytest.mark.parametrize("affected", AFFECTED)
def test_every_output_gives_a_real_system_the_outcome_of_an_algorithm(tmp_path, affected):
    book, real = (write_partitions(tmp_path / name, name, affected, 1.0) for name in SUBJECTS)
    outcomes = [[line["Outcome"] for line in read_all_cells(run).values()] for run in (book, real)]
    assert outcomes[0] == outcomes[1]

    share = " in 2 of 12" if affected == 2 else ""
    (matrix,) = list_matrices(real.systems)
    shown = {cell.two_leaders for cell in matrix.cells if cell.two}
    printed = [line[SYSTEM_COLUMNS.index("split brain, s")] for line in list_systems(real)]
    (paper,) = choose_systems(real.systems).values()
    typeset = {0: ["0", "0"], 2: ["3.00 (stale 2/12)", "3.00 (2/12)"], 12: ["3.00 (stale)", "3.00"]}
    assert list(paper["two_leaders"]) == typeset[affected]
    if affected:
        assert shown == {f"stale leader 3.00 s{share}", f"split brain 3.00 s{share}"}
        assert printed == [f"3.00{share} (stale leader)", f"3.00{share}"]
    else:
        assert (shown, printed) == (set(), ["0.00", "0.00"])
