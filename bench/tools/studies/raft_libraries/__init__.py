"""Run four Raft libraries beside our Raft with equal timeouts, and write the table and the plot of raft-libraries.md.

python -m bench.tools.studies.raft_libraries [SEED]

The programs and the run are in build/raft-libraries. Only seed 1, the default, rewrites the page.
"""

import os
import re
import shutil
import subprocess
from importlib.metadata import version
from pathlib import Path

import election_bench as eb
import matplotlib as mpl
import pandas as pd
from matplotlib.figure import Figure

from bench.plotting.figure_style_and_save import FIGURE_STYLE, GREY, save_figure
from bench.report.data.statistic import median_interval
from bench.tools.studies.papers import format_table
from tests import BIN, ROOT

HERE = Path(__file__).parent
BUILD = ROOT / "build" / "raft-libraries"
DOCS = ROOT / "bench" / "docs"
T = 0.02  # s: the shortest election timeout, as in profile.toml
CRASH = "leader-crash"
ISOLATED = "partition:leader-alone,for=200ms"
CUT = "cut:leader-f1,for=200ms"
# The title of a row, its trials, its column, and its format
ROWS = (
    ("leader crash, 3 servers: failover time", CRASH, 3, "failover_s", "{:.2f} T"),
    ("leader crash, 5 servers: failover time", CRASH, 5, "failover_s", "{:.2f} T"),
    ("leader isolated: time with a stale leader", ISOLATED, 3, "overlap_s", "{:.1f} T"),
    ("one link down: time with a stale leader", CUT, 3, "overlap_s", "{:.1f} T"),
    ("one link down: leader changes", CUT, 3, "leader_changes", "{:g}"),
)
LOOKS = ((GREY, "-"), ("#0072B2", "--"), ("#009E73", ":"), ("#D55E00", "-"), ("#CC79A7", "-."))


def debian_version(package: str) -> str:
    (archive,) = BUILD.glob(f"{package}_*.deb")
    return archive.name.split("_")[1].partition("-")[0]


def get_labels() -> dict[str, str]:
    """Return the name and version of each algorithm of the profile."""
    return {
        "raft": "our Raft",
        "./etcd": f"etcd/raft {debian_version('golang-etcd-server-dev')}",
        "./pysyncobj_raft.py": f"PySyncObj {version('pysyncobj')}",
        "./canonical": f"canonical/raft {debian_version('libraft-dev')}",
        "./hashicorp": f"hashicorp/raft {debian_version('golang-github-hashicorp-raft-dev')}",
    }


def get_sample(trials: pd.DataFrame, algorithm: str, fault: str, n: int, column: str) -> pd.Series:
    """Return a column of one cell; a time is in units of T."""
    cell = trials[(trials["algorithm"] == algorithm) & (trials["fault_spec"] == fault) & (trials["n"] == n)]
    assert len(cell), f"no trials of {algorithm} under {fault}"
    assert cell["elected"].all(), f"{algorithm} under {fault}: a trial ended without a leader"
    return cell[column].astype(float) / (T if column.endswith("_s") else 1)


def tabulate(trials: pd.DataFrame, labels: dict[str, str]) -> str:
    table = [["median (95% interval)", *labels.values()]]
    for title, fault, n, column, form in ROWS:
        row = [title]
        for algorithm in labels:
            sample = get_sample(trials, algorithm, fault, n, column)
            low, high = (form.format(end).removesuffix(" T") for end in median_interval(sample))
            row.append(form.format(sample.median()) + ("" if low == high else f" ({low} to {high})"))
        table.append(row)
    return format_table(table)


@mpl.rc_context(FIGURE_STYLE)
def draw_failovers(trials: pd.DataFrame, labels: dict[str, str]) -> Figure:
    figure = Figure(figsize=(7.6, 3.4), layout="constrained")
    axes = figure.subplots(1, 2, sharex=True, sharey=True)
    for axis, n in zip(axes, (3, 5), strict=True):
        for (algorithm, label), (colour, line) in zip(labels.items(), LOOKS, strict=True):
            sample = get_sample(trials, algorithm, CRASH, n, "failover_s")
            axis.ecdf(sample, label=label, color=colour, linestyle=line, linewidth=1.5)
        axis.set(title=f"Leader crash, {n} servers", xlabel="failover time, in election timeouts (T)")
    axes[0].set(xlim=(0, None), ylabel="trials with a new leader by then")
    axes[0].yaxis.set_major_formatter("{x:.0%}")
    axes[1].legend(frameon=False, loc="lower right")
    return figure


def main(seed: str = "1") -> None:
    BUILD.mkdir(parents=True, exist_ok=True)
    os.chdir(BUILD)
    subprocess.run([HERE / "build.sh", "etcd", "canonical", "hashicorp", "hashicorp_control"], check=True)
    shutil.copy(DOCS / "programs" / "pysyncobj_raft.py", BUILD)
    os.environ["PATH"] = f"{BIN}{os.pathsep}{os.environ['PATH']}"  # its Python has PySyncObj
    trials = eb.run(profile=str(HERE / "profile.toml"), seed=int(seed)).trials
    labels = get_labels()
    table = tabulate(trials, labels)
    print(table, "hashicorp/raft without the suite:", sep="\n", flush=True)
    subprocess.run(["./hashicorp_control"], check=True)
    if seed == "1":
        page = DOCS / "studies" / "raft-libraries.md"
        page.write_text(re.sub(r"(?m)(^\|.*\n)+", lambda _: table, page.read_text(), count=1))
        save_figure(draw_failovers(trials, labels), DOCS / "figures" / "raft-libraries.svg")
