"""Hold the page, the terminal, Markdown, LaTeX and the notebook against each other, over a random run.

Real systems are held against the table of all cells. Each output is read back from its text. Markdown is the one that
the others are compared with, and `tests/tools/fuzz_claims` holds the table itself against the rows.
"""

import html
import re
from collections import Counter
from itertools import groupby
from random import Random
from typing import NamedTuple
from unittest.mock import patch

import pytest
from rich.console import Console
from rich.text import Text

from bench import api
from bench._support.escaping import escape_latex
from bench._support.shared_paths import share_text
from bench.report.compare.compare import compare_results
from bench.report.compare.comparison import COMPARED, STALE_LEADER
from bench.report.compare.output import describe_changes
from bench.report.compare.paired_cells import overlay_runs
from bench.report.data.classification import UNELECTED
from bench.report.data.load import load_results
from bench.report.data.measures import FAILOVER, HOPS, LEADERLESS
from bench.report.page.all_cells import tabulate_everything
from bench.report.page.html_report import build_report
from bench.report.plots.failure_patterns import plot_failure_patterns
from bench.report.plots.latex import Caption, add_warnings, list_algorithm_tables, list_axis_tables
from bench.report.plots.paper import choose_systems
from bench.report.systems.failover_matrix import list_matrices
from bench.report.systems.text_table import SYSTEM_COLUMNS, list_systems
from bench.report.table.findings import Finding
from bench.report.table.ideas import RERUN_MARK
from bench.report.table.outcomes import Outcome
from bench.report.table.pattern_cells import Property
from bench.report.table.questions import count_successes, list_size_rows, list_sweep_tables
from bench.report.table.sheets import default_sheet, list_sheets
from bench.report.table.system_cells import list_system_cells
from bench.report.text.markdown_summary import list_markdown_parts
from bench.report.text.summary_csv import tabulate_summary
from bench.report.text.terminal_summary import summary_table
from bench.report.text.text_blocks import list_blocks
from bench.tools.docs import system_cells as manual
from tests.helpers.fake_runs import read_lines
from tests.helpers.nightly import parametrize
from tests.helpers.written_runs import run_of, system_trials, trials
from tests.tools.fuzz_claims.chosen import choose_classes, choose_history
from tests.tools.fuzz_claims.made import Run, write

pytestmark = pytest.mark.usefixtures("no_figures")
OUTCOME = "|".join(outcome.value for outcome in Outcome if outcome is not Outcome.ONE_LEADER)
UNFINISHED = [symptom.value for symptom in UNELECTED]
BOLD = "<b>"  # before the text of a cell
INTERVAL = r" \(\S+–.*?\)"
CONSOLE = Console(width=4000, force_terminal=True, color_system="standard")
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
LIES = {"outcome": ("stale leader", "split brain"), "bold": (BOLD, ""), "time": (r"(\d) ms$", r"\g<1>7 ms")}


def write_random_run(folder, seed):
    """Return made-up rows for an even seed, and a small simulation for an odd one."""
    rng = Random(seed)
    if seed % 2 == 0:
        write(folder, choose_history(rng, Run(tuple(choose_classes(rng)))))
        return load_results(folder)
    names = rng.sample(["bully", "ring", "chang_roberts", "raft", "paxos", "omega"], 3)
    initiators = rng.choice(["all", "spread"])
    options = {"faults": rng.sample(FAULTS, 4), "initiators": initiators, "seed": seed, "horizon": "300ms"}
    options["reference"] = names[0]
    return api.run(profile="pipes", algorithms=names, nodes=5, trials=5, engine="simulate", out=folder, **options)


def plain(markup):
    return " ".join(html.unescape(re.sub("<[^>]+>", " ", markup)).split())


def number(text):
    """Return the number that a cell begins with."""
    found = re.match(r"<?[\d,.]*\d", text.removeprefix(BOLD))
    return found[0] if found else None


class Table(NamedTuple):
    """A table as Markdown words it. An idea follows its label, and commas join the lines of a cell."""

    title: str
    heads: list[str]
    rows: list[list[str]]  # a label, then the cells; a heading of a group of rows has no cells

    @property
    def cells(self):
        """Return the row, the column and the text of each cell that has one."""
        return [
            (label.partition(": ")[0], head, text)
            for label, *texts in self.rows
            if texts
            for head, text in zip(self.heads, texts, strict=True)
            if text
        ]

    @property
    def is_overview(self):
        return bool(re.fullmatch(r"[\d,]+ nodes?", self.title))

    @property
    def has_patterns(self):
        return "unfinished" in self.heads

    @property
    def algorithm_cells(self):
        return [(row.removesuffix(RERUN_MARK), head, text) for row, head, text in self.cells]

    @property
    def has_ratios(self):
        return " / " in self.title

    @property
    def groups(self):
        """Return a table for each group of rows, whose title ends with that group's heading."""
        groups = [] if len(self.rows[0]) == 1 else [self._replace(rows=[])]
        for row in self.rows:
            if len(row) == 1:
                groups.append(Table(f"{self.title}, {row[0]}", self.heads, []))
            else:
                groups[-1].rows.append(row)
        return groups

    def replace(self, pattern, text):
        return self._replace(rows=[[re.sub(pattern, text, cell) for cell in row] for row in self.rows])


def join_lines(lines, is_bold):
    return BOLD * is_bold + ", ".join(filter(None, lines))


def join_heads(*heads):
    return ": ".join(filter(None, heads))


def read_markdown_table(text):
    lines = re.sub(r"\*\*(.*?)\*\*", rf"{BOLD}\1", text).splitlines()
    heads, _, *rows = ([it.strip() for it in line[1:-1].split("|")] for line in lines)
    return Table(heads[0], heads[1:], [[it[0][1:-1]] if it[0].startswith("*") else it for it in rows])


def read_terminal_table(lines):
    """Read a table so wide that nothing wraps. A cell ends below the end of its heading.

    Among ratios, it begins below the beginning.
    """

    def split(line):
        return {
            found.start() + 1 if is_left else found.end(): found[0] for found in re.finditer(r"\S+( \S+)*", line.plain)
        }

    rule = next(place for place, line in enumerate(lines) if line.plain.startswith("─"))
    left = lines[rule].plain.index(" ")
    *above, last = lines[:rule]
    title = last.plain[:left].strip()
    is_left = " / " in title
    groups = split(above[0]) if above else {}
    heads = {end: head for end, head in split(last).items() if end > left}
    rows = []
    body = lines[rule + 1 :]
    indent = "  " if len(split(body[0])) == 1 else ""
    for line in body:
        if indent and not line.plain.startswith(indent):
            rows.append([line.plain.strip()])
            continue
        if re.match(rf"{indent}  \S", line.plain):
            rows[-1][0] = join_heads(rows[-1][0], line.plain.strip())
            continue
        if label := line.plain[:left].strip():
            rows.append([label, *[""] * len(heads)])
        for place, end in enumerate(heads, 1):
            is_bold = bool(label and line.get_style_at_offset(CONSOLE, end - 1).bold)
            rows[-1][place] = join_lines([rows[-1][place], split(line).get(end)], is_bold)
    titles = [join_heads(next((groups[it] for it in groups if it >= end), ""), heads[end]) for end in heads]
    return Table(title, titles, rows)


def read_html(table):
    """Return the rows of a table, each as its cells."""
    return [re.findall(r"<t[hd]\b.*?</t[hd]>", row, re.S) for row in re.findall(r"<tr\b.*?</tr>", table, re.S)]


def read_page_tables(page):
    def split(cell):
        return map(plain, cell.split("<small>"))

    def spread(row):
        spans = [re.search(r'colspan="(\d+)"', cell) for cell in row]
        return [plain(cell) for cell, span in zip(row, spans, strict=True) for _ in range(int(span[1]) if span else 1)]

    tables = []
    pattern = r'(?:<h3 class="above">([^<]*)</h3>\s*)?<div[^>]*>\s*<table class="results"(.*?)<tbody>(.*?)</table>'
    for title, head, body in re.findall(pattern, page, re.S):
        corner, *heads = map(join_heads, *map(spread, read_html(head)))
        rows = [
            [join_heads(*split(label)), *(join_lines(split(it), "<strong>" in it) for it in cells)]
            for label, *cells in read_html(body)
        ]
        tables.append(Table(plain(title) or corner, heads, rows))
    return tables


def read_latex(tables):
    """Return the label and the cells of each row. A note belongs to the row above it."""
    rows = []
    for line in "\n".join(table.tabular for table in tables).splitlines():
        label, *cells = line.removesuffix(r" \\").split(" & ")
        if label:
            rows.append((label, cells))
        else:
            rows[-1][1].extend(cells)
    return [(label, cells) for label, cells in rows if cells and not label.endswith("rule")]


class Markdown:
    """What the Markdown of a run says."""

    def __init__(self, results):
        parts = [re.sub(r"\\(.)", r"\1", part) for part in list_markdown_parts(results)[1:]]
        self.findings = [line[2:] for part in parts if part.startswith("- ") for line in part.splitlines()]
        self.warnings = "" if parts[0].startswith(("- ", "| ")) else parts[0]
        tally = re.search(r"Of the run's .*?\)(; the horizon stopped [\d,]+)?\.", self.warnings)  # of failed trials
        self.tally = tally[0] if tally else ""
        self.alarms = " ".join(self.warnings.replace(self.tally, "").split())
        self.tables = [read_markdown_table(part) for part in parts if part.startswith("| ")]
        self.notes = parts[-1]
        self.conditions = re.findall(r"(?:Medians|Means|otherwise medians,|Cells) of [^;]*?trials?([^;]*)", self.notes)[
            -1
        ]

    @property
    def main_tables(self):
        """Return the overview and the failure patterns; a sweep may have only the tables along its axis."""
        return [table for table in self.tables if table.is_overview or table.has_patterns]

    @property
    def axis_tables(self):
        return [table for table in self.tables if table not in self.main_tables and not table.has_ratios]

    @property
    def brief_tables(self):
        return [table.replace(INTERVAL, "") for table in self.tables]


def check_terminal(results, said):
    """It is brief: of a sweep it has one measure, without intervals."""
    with CONSOLE.capture() as captured, patch("bench.report.text.terminal_summary.MAX_LABEL_WIDTH", CONSOLE.width):
        CONSOLE.print(summary_table(results, CONSOLE.width))
    printed = Text.from_ansi(captured.get())
    text = " ".join(printed.plain.split())
    assert said.alarms in share_text(text)  # only the terminal has absolute paths
    findings = [block for block in list_blocks(results) if isinstance(block, Finding)]
    assert [finding.sentence for finding in findings] == said.findings
    assert all(f"{finding.topic} {' '.join(finding.text.split())}" in text for finding in findings)
    paragraphs = [list(lines) for _, lines in groupby(printed.split(), lambda line: not line.plain.strip())]
    tables = [read_terminal_table(lines) for lines in paragraphs if any("─" in line for line in lines)]
    if list_sweep_tables(results):
        assert tables
        assert all(table in said.brief_tables for table in tables)
        assert all(table in tables for table in said.main_tables)
    else:
        assert tables == said.tables


def check_notebook(results, said):
    page = results._repr_html_()
    text = plain(re.sub("(?s)<table.*?</table>", "", page))
    assert all(sentence in text for sentence in (*said.findings, said.warnings, *said.notes.split(". ")))
    assert read_page_tables(page) == said.tables


def read_figure(figure):
    """Yield the property, the algorithm and the text of each cell of the figure of the failure patterns."""
    rows = {row.value: row for row in Property}
    row = None
    for band in figure.axes:
        for _, (first, *others) in groupby(band.texts, lambda text: text.get_position()[1]):
            row = rows.get(first.get_text(), row)
            if first.get_horizontalalignment() == "right":
                yield from ((row, first.get_text().removesuffix(RERUN_MARK), it.get_text()) for it in others)


def check_figure(results, said):
    """Where text has the tables of the failure patterns, the page draws their numbers."""
    printed = Counter()
    for table in (it for it in said.tables if it.has_patterns):
        rows = dict(zip(table.heads, Property, strict=True))
        for label, head, text in table.algorithm_cells:
            if number(text):
                value = re.sub(r" ms\b| detector|, .*", "", text)
                if value == "0" and (outage := re.search(r"outage in (\d+) of (\d+), median ([\d.]+)", text)):
                    value = outage.expand(r"\3 in \1/\2")
                is_stale = "stale leader" in text and "split brain" not in text
                printed[rows[head], label, f"stale {value}" if is_stale else value] += 1
    if printed:
        assert printed <= Counter(read_figure(plot_failure_patterns(results.textbook)))


def check_page(results, said):
    unfolded, folds = build_report(results).read_text().split('<section id="folds">')
    warnings = [plain(text) for text in re.findall(r'<p class="(?:alarm|warning|tally)">(.*?)</p>', unfolded, re.S)]
    assert " ".join(sorted(warnings, key=said.alarms.index)) == said.alarms
    findings = re.findall(r"<dt>(.*?)</dt>\s*<dd>(.*?)</dd>", unfolded.partition("<section")[0], re.S)
    assert [Finding(*map(plain, parts)).sentence for parts in findings] == said.findings

    tables = read_page_tables(unfolded)
    if said.main_tables:
        assert tables == [table for table in said.tables if table.is_overview or table.has_ratios]
        check_figure(results, said)
    else:
        assert tables
        assert tables == said.brief_tables[: len(tables)]
    # In place of the tables by size, the page has plots, and their numbers among all cells
    heads, *rows = ([*map(plain, row)] for row in read_html(folds.split('id="everything"')[1].split("</table>")[0]))
    lines = [dict(zip(heads, row, strict=True)) for row in rows]
    for table in (it for it in said.axis_tables if it.heads[0].startswith("n=")):
        measure = re.match("Mean messages|Downtime|Failover|Latency", table.title)
        assert measure, table.title
        column = f"{measure[0]}, ms"
        if measure[0] == "Mean messages":
            column = "Messages"
            check_means(results, table)
        known = {(it["Algorithm"], f"n={it['Nodes'].replace(',', '')}", number(it.get(column, ""))) for it in lines}
        assert {
            (row, head, number(text)) for row, head, text in table.cells if number(text) and head != "Growth"
        } <= known
    assert said.tally in plain(folds)


def check_means(results, table):
    """Find the means of a table by size in summary.csv."""
    cells = list(tabulate_summary(results).itertuples())
    for row, head, text in table.cells:
        if number(text) and head != "Growth":
            known = [it.mean_messages for it in cells if (it.algorithm, f"n={it.n}") == (row, head)]
            assert pytest.approx(float(number(text).replace(",", "")), rel=0.005, abs=0.05) in known


def list_facts(texts):
    """List the values that some cells begin with, and the outcomes that they name."""
    return [*filter(None, map(number, texts)), *re.findall(OUTCOME, " ".join(texts))]


def check_latex(results, said):
    caption = Caption([], [])
    add_warnings([caption], results)
    assert share_text(" ".join(caption.notes)) == said.alarms
    assert " ".join(caption.comments).startswith(said.tally)
    check_latex_by_axis(results, said)
    check_latex_by_size(results, said)


def list_title_parts(title):
    title = re.sub(", without (suspicions|the initial wait)", "", title.removesuffix("."))
    return set(re.split("[,:] ", title.lower()))


def check_latex_by_axis(results, said):
    main = results.textbook.main
    sweeps = list_sweep_tables(results)
    by_axis = [*(sweeps and count_successes(sweeps)), *list_size_rows(main)]
    tables = [it for table in by_axis for it in list_axis_tables(table.with_mean_messages(), "")]
    for table in (group for it in said.axis_tables for group in it.groups):
        # A paper has a table for each group, whose title names only what its own values leave out
        typeset = next(
            it for it in tables if list_title_parts(it.caption.sentences[0]) == list_title_parts(table.title)
        )
        tables.remove(typeset)
        rows = read_latex([typeset])
        assert count_latex_bold(rows) == count_bold(table.cells)
        values = Counter((label, number(unbold(cell))) for label, cells in rows for cell in cells)
        shown = [(row, text) for row, head, text in table.cells if head != "Growth" and number(text)]
        assert Counter((escape_latex(row), number(text)) for row, text in shown) <= values
        if not table.heads[0].startswith("n="):  # there, Markdown leaves the outcomes to its main tables
            assert Counter(re.findall(OUTCOME, typeset.tabular)) == Counter(re.findall(OUTCOME, str(table.rows)))
        if not said.main_tables:
            assert said.conditions in typeset.caption.sentences[1]


def count_latex_facts(tables):
    facts = Counter()
    for label, (_elected, *cells) in read_latex(tables):
        facts.update((label, fact) for fact in list_facts([*map(unbold, cells)]))
    return facts


def check_latex_by_size(results, said):
    """Markdown's main tables mark no best value, so that of a paper is held against the ranked cells."""
    main = results.textbook.main
    if not said.main_tables:
        return
    tables = list_algorithm_tables(main)
    typeset = count_latex_facts(tables)
    overview = Counter()
    patterns = Counter()
    unfinished = set()
    for table in said.main_tables:
        for row, head, text in table.algorithm_cells:
            label = escape_latex(row)
            # A paper has the median of the messages and of two leaders, and nothing that the detector sends
            if table.is_overview and not head.endswith(("messages", "suspicions", "messages/s", "worst trial")):
                overview.update((label, fact) for fact in list_facts([text]))
            elif head in ("downtime", "failover") and text != "not tested":
                patterns.update((label, fact) for fact in list_facts([text]))
            elif head == "two leaders in total, worst trial":  # of which a paper has the median
                patterns.update((label, fact) for fact in re.findall(OUTCOME, text))
            elif head == "unfinished" and re.search(r"\d of \d", text):
                unfinished.add(label)
    assert overview <= typeset
    with_simulated = typeset + count_latex_facts(list_algorithm_tables(results.textbook.simulation))
    # A paper has one outcome a cell, and this one says that the fault was not tested
    early = (label for label, fact in with_simulated.elements() if fact == Outcome.FAILED_FIRST_ELECTION.value)
    assert patterns <= with_simulated + Counter((label, Outcome.NOT_TESTED.value) for label in early)
    assert unfinished <= {label for label, fact in with_simulated if fact in UNFINISHED}
    for label, fact in typeset:
        if fact in UNFINISHED:
            assert label in unfinished
        elif fact == Outcome.NOT_TESTED.value:  # which is no mark, so it adds no table
            assert (label, fact) in patterns or fact in " ".join(said.findings)
        elif re.match(OUTCOME, fact):
            assert (label, fact) in patterns

    n = default_sheet(list_sheets(main)).n
    tables = [it for it in tables if f"-{n}-nodes" in it.stem]
    assert all(said.conditions in table.caption.sentences[1] for table in tables)
    best = Counter()
    for section in default_sheet(list_sheets(main)).scorecard:
        # A column of a paper has no room for the hops
        for measure in set(section.scored) - {HOPS}:
            cells = section.columns[measure].items()
            best.update((escape_latex(main.variant(name).label), number(it.text)) for name, it in cells if it.is_best)
    assert count_latex_bold(read_latex(tables)) == best


def unbold(cell):
    return cell.removeprefix(r"\textbf{").replace(escape_latex("<"), "<")


def count_bold(cells):
    return Counter((escape_latex(row), number(text)) for row, _, text in cells if text.startswith(BOLD))


def count_latex_bold(rows):
    return Counter((label, number(unbold(it))) for label, cells in rows for it in cells if it.startswith(r"\textbf"))


def check_isolation(results, said):
    """The overview gives an isolated leader the outcome and the time of its failure pattern."""
    for overview in (it for it in said.tables if it.is_overview):
        for row, head, text in (it for it in overview.algorithm_cells if it[1].endswith("worst trial")):
            title = head.replace(": for", " for").removesuffix(", worst trial")
            groups = [group for it in said.tables if it.has_patterns for group in it.groups]
            (table,) = (it for it in groups if {title, overview.title} <= set(it.title.split(", ")))
            (overlap,) = (it for own, of, it in table.algorithm_cells if own == row and of.startswith("two leaders"))
            if found := re.match(r"(.*), (split brain|stale leader) in", overlap):
                assert text.startswith(f"{found[2]}, {found[1]}")
            elif not text.startswith("unfinished"):
                assert text == {"–": "one leader"}.get(overlap, overlap)


CHECKS = (check_terminal, check_notebook, check_latex, check_page)


@pytest.mark.nightly
@pytest.mark.parametrize("seed", range(60))
def test_all_outputs_say_the_same(tmp_path, seed):
    results = write_random_run(tmp_path / "run", seed)
    said = Markdown(results)
    for check in CHECKS:
        check(results, said)


def test_all_outputs_say_the_same_of_an_idle_cluster_and_an_isolated_leader(tmp_path):
    faults = "none,leader-crash,none:for=1s,partition:leader-alone,for=1s"
    options = {"algorithms": "bully,raft,paxos", "nodes": 5, "trials": 5, "seed": 1, "engine": "simulate"}
    results = api.run(profile="default", faults=faults, param="raft.check_quorum=off", **options, out=tmp_path / "run")
    said = Markdown(results)
    assert said.tables[0].heads[-2:] == ["Idle: messages/s", "Leader isolated: for 1 s, worst trial"]
    assert [row[-1].partition(",")[0] for row in said.tables[0].rows] == ["split brain", "stale leader", "one leader"]
    for check in (*CHECKS, check_isolation):
        check(results, said)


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
    return {line["Algorithm"].lower(): line for line in read_lines(tabulate_everything(results))}


@parametrize("affected", [2], nightly=AFFECTED)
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


@pytest.mark.nightly
@pytest.mark.parametrize("lie", LIES)
def test_each_check_finds_a_planted_contradiction(tmp_path, lie):
    faults = "none,partition:leader-alone,for=40ms"
    results = api.run(
        profile="pipes",
        algorithms="ring,bully,raft",
        nodes="4,5",
        trials=5,
        faults=faults,
        engine="simulate",
        out=tmp_path / "r",
    )
    said = Markdown(results)
    wrong = Markdown(results)
    wrong.tables = [table.replace(*LIES[lie]) for table in said.tables]
    for check in CHECKS:
        check(results, said)
        if (check, lie) == (check_page, "bold"):  # it has plots in place of the tables with bold values
            continue
        with pytest.raises(AssertionError):
            check(results, wrong)


@pytest.mark.nightly
@pytest.mark.parametrize("subjects", SUBJECTS)
@pytest.mark.parametrize("affected", AFFECTED[1:])
def test_a_comparison_says_what_the_two_reports_say(tmp_path, subjects, affected):
    before = write_partitions(tmp_path / "old", subjects, 0, failover_s=1.0)
    after = write_partitions(tmp_path / "new", subjects, affected, failover_s=3.0)
    old, new, both = map(read_all_cells, (before, after, overlay_runs(after, before)))
    comparison = compare_results(before, after)
    slower = [change for change in comparison.changes if change.verdict == "slower"]
    stale = [change for change in slower if change.what == STALE_LEADER.column]
    named = [(new[it.cell.algorithm]["Outcome"], it.before, it.after) for it in stale]
    assert named == ([("stale leader", 0, 3)] if affected == 12 else [])
    slower = [change for change in slower if change not in stale]
    assert Counter(COMPARED[change.what] for change in slower) == {FAILOVER: 2, LEADERLESS: 2}
    for change in slower:
        name, measure = change.cell.algorithm, COMPARED[change.what]
        assert measure.format(change.before) == old[name][measure.head] == both[name][f"{measure.name}, before"]
        assert measure.format(change.after) == new[name][measure.head]
    for name, line in new.items():
        assert both[name]["Outcome, before"] == old[name]["Outcome"] == "one leader"
        assert f": {line['Outcome']} for 3.00 s, was one leader" in " ".join(describe_changes(comparison))
    assert comparison.fails == (affected == 12)


@pytest.mark.nightly
def test_the_manual_says_of_each_stored_cell_what_its_report_says():
    stored = manual.load_trials().query("run == 'systems'").groupby(["algorithm", "parameters", "n", "fault"])
    for cell in list_system_cells(load_results(manual.STORED / "systems")):
        rows = stored.get_group(cell.key[:4])
        overlaps = manual.format_overlaps(rows)
        if cell.ending.duration:
            assert overlaps.startswith(f"{cell.ending.affected} of {cell.ending.trials},"), cell.key
        else:
            assert overlaps.startswith(("0 of", "not tested", manual.NOT_TRIED)), cell.key
        failover = cell.estimates[FAILOVER]
        medians = re.findall(r"^([\d.,]+)(?: \(|;|$)", manual.format_cell(rows, "failover"))
        assert medians == ([manual.format_number(failover.value)] if failover.trials else []), cell.key
