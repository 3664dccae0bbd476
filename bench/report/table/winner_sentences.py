"""Say which node of a graph each algorithm elected, and which would have been the most central."""

from collections.abc import Iterator
from statistics import fmean

from bench.report.data.results import Results
from bench.report.data.winners import count_wins, label_nodes, list_distances, select_one_graph
from bench.report.table.sections import order_algorithms
from bench.trial.format_names_and_units import format_ms, format_trial_counts, name_some

MIN_TRIALS = 5  # with fewer, one node often wins most of them by chance


def describe_winners(book: Results) -> list[str]:
    """Return sentences on the first cells of a run on one graph, and none for any other run."""
    results = select_one_graph(book.plotted)
    if results.trials.empty:
        return []
    conditions = results.conditions(results.trials["fault"].iloc[0])
    where = f"{conditions.heading}, {results.trials['n'].iloc[0]:,} nodes"
    first, *others = _describe_wins(results)
    is_plain = conditions.is_bare_fault and conditions.spec.is_none
    is_only = book.plotted.trials["n"].nunique() == 1 and is_plain
    opening = f"in the first election, {first}" if is_only else f"{where}: {first}"
    return [opening, *others, *_describe_centre(results)]


def _describe_wins(results: Results) -> Iterator[str]:
    labels = label_nodes(results)
    spread = {}
    for name in order_algorithms(results):
        wins = count_wins(results, name)
        trials = int((results.valid["algorithm"] == name).sum())
        if wins.empty:
            continue
        fraction = wins.max()
        if fraction == 1 or (fraction > 0.5 and trials >= MIN_TRIALS):
            count = f"{round(fraction * trials):,} of {format_trial_counts([trials])}"
            winner = labels[wins.index[0]]
            yield f"{results.variant(name).label} elected {winner} in {count}."
        else:
            spread[results.variant(name).label] = fraction
    if spread:
        yield f"with {name_some([*spread])}, no node won more than {max(spread.values()):.0%}."


def _describe_centre(results: Results) -> Iterator[str]:
    """Give the yardsticks of the leader distance."""
    distances = list_distances(results)
    if not distances or format_ms(min(distances)) == format_ms(max(distances)):
        return
    centre = label_nodes(results)[distances.index(min(distances))]
    least, mean = format_ms(min(distances)), format_ms(fmean(distances))
    yield f"the least leader distance is {least} ms ({centre}), and a random node has {mean} ms."
