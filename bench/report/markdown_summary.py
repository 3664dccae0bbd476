"""Summarise a run as Markdown, for the summary of a CI job or a pull request."""

from collections.abc import Iterable, Iterator, Sequence

from bench._support.escaping import escape_markdown
from bench._support.text_tables import as_markdown, make_table
from bench.report.data.results import Results
from bench.report.data.scorecard import Scorecard, default_scorecard, list_scorecards
from bench.report.narrative.cluster_projection import describe_projections, list_projection_tables
from bench.report.narrative.run_metadata import format_busy_machine, format_unfinished
from bench.report.narrative.scorecard_table import list_columns
from bench.report.narrative.trade_off import describe_failover, list_conditions, list_headlines
from bench.report.terminal_summary import LATE_ACTS, SYSTEM_COLUMNS, list_systems


def list_markdown_parts(results: Results) -> list[str]:
    """List the paragraphs and tables: warnings, the scorecard, projections and real systems."""
    book = results.textbook.primary
    parts = ["### Leader election benchmark", _format_sentences(_list_warnings(results))]
    if cards := list_scorecards(book):
        parts += _format_scorecard(book, default_scorecard(cards))
    if book.projections:
        parts += [_format_table(*table.as_text()) for table in list_projection_tables(book)]
        parts.append(_format_sentences(describe_projections(book.projections)))
    if systems := list_systems(results):
        parts += [_format_table(SYSTEM_COLUMNS, systems), LATE_ACTS]
    return list(filter(None, parts))


def _list_warnings(results: Results) -> Iterator[str]:
    """Yield what went wrong anywhere in the run, since a scorecard shows only three faults."""
    trials = results.trials
    if unfinished := format_unfinished(results):
        yield unfinished
    if broken := trials["broken"].sum():
        yield f"{broken:,} of {len(trials):,} trials violated a safety or liveness property."
    if failed := (~trials["elected"] & ~trials["invalid"]).sum():
        yield f"{failed:,} of {len(trials):,} trials did not end with one leader."
    if results.left_out:
        yield f"{results.left_out}."
    if busy := format_busy_machine(results):
        yield busy


def _format_scorecard(book: Results, card: Scorecard) -> list[str]:
    """Format the findings, the table and its conditions."""
    findings = filter(None, [*list_headlines(book, card), describe_failover(card)])
    columns = list_columns(book, card)
    heads = [f"{it.head} ({it.note})" if it.note else it.head for it in columns]
    rows = []
    for place, score in enumerate(card.scores):
        rows.append([score.variant.label, *(column.cells[place].text for column in columns)])
    return [
        "\n".join(f"- {escape_markdown(finding)}" for finding in findings),
        _format_table([f"{card.n} nodes", *heads], rows),
        _format_sentences(list_conditions(book, card)),
    ]


def _format_table(heads: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    return as_markdown(make_table(heads, rows))


def _format_sentences(sentences: Iterable[str]) -> str:
    return escape_markdown(" ".join(sentences))
