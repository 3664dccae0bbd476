"""Compare a run of the profile `raft-paper` with the published leaderless times and split votes.

    python -m bench.tools.studies.raft_paper RUN

It prints both tables, and writes `results/studies/raft-paper.md` and a figure beside it. `PAGE` names the source.
"""

import math
import sys
from pathlib import Path

import matplotlib as mpl
from matplotlib.figure import Figure

from bench._support.text_tables import as_markdown, make_table
from bench.errors import BadInputError
from bench.plotting.figure_style_and_save import FIGURE_STYLE, GREY, save_figure
from bench.trial.network.latency import seconds

QUANTILES = (0, 0.1, 0.5, 0.9, 0.99, 1)
COLUMNS = ("min", "p10", "median", "p90", "p99", "max", "mean")
# ms from a crash to the next leader by shortest and longest timeout, from the vector graphics in the dissertation
PUBLISHED = {
    (150, 151): (86.2, 434, 1199, 3133, 6013, 8232, 1537),
    (150, 155): (85.3, 119.2, 287.3, 609, 1242, 2143, 345),
    (150, 175): (84.4, 106.8, 141.1, 291, 467, 610, 163.8),
    (150, 200): (87.1, 110.5, 146.5, 193.5, 352, 512.5, 156.0),
    (150, 300): (92.7, 124.7, 171.3, 244.3, 415, 603, 180.7),
    (25, 50): (24.0, 30.5, 43.0, 73.7, 118.9, 276.3, 47.9),
    (50, 100): (37.1, 47.5, 66.7, 95.8, 168.9, 253.3, 71.4),
    (100, 200): (65.7, 85.1, 120.1, 165.5, 277.1, 335.2, 125.4),
}
PAGE = """# The evaluation in the Raft paper, repeated

`make study NAME=raft-paper` simulates two experiments from chapter 9 of D. Ongaro,
[Consensus: Bridging Theory and Practice](https://github.com/ongardie/dissertation), 2014.
[Published results](../../bench/docs/studies/papers.md#raft-in-a-lan) discusses the agreement.

## Leaderless time after a crash

This is also Figure 16 of the Raft paper. The published values are read from the dissertation's vector graphics.
Here two of five servers have an older log, a hop takes 2.5 ms, and a disk write 10 ms. Timeouts of 12 to 24 ms
are left out: with this disk, one election would begin before the last has ended.

{curves}

## Split votes

The table gives the fraction of leader crashes that took more than one term, with its 95% interval
(normal approximation), beside the formula of section 9.2.

{splits}
"""


def split_probability(n: int, survivors: int, share: float) -> float:
    """The probability of a split vote (section 9.2): so many servers stand before they hear of the first that none wins.

    `share` is how long a hop takes, as a share of the range of timeouts.
    """
    least = survivors - n // 2
    return sum(math.comb(survivors, k) * share**k * (1 - share) ** (survivors - k) for k in range(least, survivors + 1))


def write_tables(folder: Path) -> str:
    """The rows of a run beside the published numbers and the formula."""
    from bench.report.data.load import load_results

    results, curves, splits = load_results(folder), list[list[str]](), list[list[str]]()
    trials = results.finished
    for (lowest, highest), published in PUBLISHED.items():
        own = trials["parameters"] == f"behind=2,spread={highest - lowest},timeout={lowest}"
        times = trials.loc[own, "leaderless_s"] * 1e3
        curves.append([f"{lowest} to {highest}", "published", *(f"{value:g}" for value in published)])
        curves.append(["", f"{len(times)} trials", *(f"{it:.1f}" for it in (*times.quantile(QUANTILES), times.mean()))])
    others = trials[trials["parameters"] == "spread=100,timeout=100"]
    for _, rows in others.groupby(["n", "dead", "fault"], sort=False):
        n, dead, fault = rows[["n", "dead", "fault"]].iloc[0]
        survivors, share = n - 1 - bool(dead), seconds(results.conditions(fault).fault.rpartition(":")[2]) / 0.1
        split, formula = (rows["epochs"] > 1).mean(), split_probability(n, survivors, share)
        error = 1.96 * math.sqrt(split * (1 - split) / len(rows))
        splits.append([str(n), str(survivors), f"{share:.0%}", f"{split:.1%} ± {error:.1%}", f"{formula:.1%}"])
    return "\n\n".join(
        as_markdown(make_table(columns, rows))
        for columns, rows in (
            (("timeout, ms", "time without a leader, ms", *COLUMNS), curves),
            (("servers", "survivors", "hop / range of timeouts", "split votes", "by Ongaro's formula"), splits),
        )
    )


@mpl.rc_context(FIGURE_STYLE)
def draw_curves(tables: str) -> Figure:
    """The first table as a figure: from the least to the most, with marks at p10, the median, p90 and p99."""
    rows = [[cell.strip() for cell in line.split("|")[1:-1]] for line in tables.partition("\n\n")[0].splitlines()[2:]]
    figure = Figure(figsize=(5.2, 3.9), layout="constrained")
    axis = figure.subplots()
    for place, (published, ours) in enumerate(zip(rows[::2], rows[1::2], strict=True)):
        for row, shift, colour, label in ((published, -0.16, GREY, "published"), (ours, 0.16, "#0072B2", "here")):
            times = [float(cell) for cell in row[2:8]]
            axis.plot(times[::5], [place + shift] * 2, color=colour, linewidth=1.2, label=label if not place else None)
            axis.scatter(times[1:5], [place + shift] * 4, [10, 45, 10, 10], colour, zorder=3)
    axis.set(xscale="log", xlabel="time without a leader, ms; large dots are medians", ylabel="time-outs, ms")
    axis.set_title("After a crash of Raft's leader")
    axis.set_yticks(range(len(rows) // 2), [row[0] for row in rows[::2]])
    axis.invert_yaxis()
    axis.xaxis.set_major_formatter("{x:,g}")
    axis.legend(frameon=False, loc="lower right")
    return figure


if __name__ == "__main__":
    try:
        tables = write_tables(Path(*sys.argv[1:]))
    except BadInputError as error:
        print(f"bench.tools.studies.raft_paper: {error}", file=sys.stderr)
        sys.exit(2)
    curves, splits = tables.split("\n\n")
    Path("results/studies/raft-paper.md").write_text(PAGE.format(curves=curves, splits=splits))
    save_figure(draw_curves(tables), Path("results/studies/raft-paper.svg"))
    print(tables)
