"""Write runs with made-up rows, for tests of reports and storage."""

import csv
import html
import json
import re
from collections import defaultdict
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import msgspec

from algorithms import ALGORITHMS
from bench.report.data.load import load_results
from bench.report.data.results import Results
from bench.report.table.grids import Grid
from bench.runs.storage.reader import TRIALS_TABLE
from bench.trial.row import COLUMNS, SCHEMA, SystemTrial, Trial

KINDS = {
    "bully": ("Election", "Ok", "Coordinator"),
    "chang_roberts": ("Election", "Leader"),
    "invitation": ("AreYouCoordinator", "Answer", "Invitation", "Accept", "Ready"),
}


def make_trial(number: int, algorithm: str = "bully", n: int = 8, fault: str = "none", **changes: Any) -> Trial:
    """A plausible row: n² messages, and 1 ms to elect and 2 ms to agree for each trial before it and itself."""
    crashed = fault != "none"
    topology = ALGORITHMS[algorithm].model.topology if algorithm in ALGORITHMS else "complete"
    row = Trial(
        run="small", trial=number, engine="processes", algorithm=algorithm, parameters="", topology=topology, n=n,
        ids=",".join(map(str, range(1, n + 1))), initiators=",".join(map(str, range(n - crashed))), dead="", fault=fault,
        detector="perfect", seed=1, rep=0, verdict="elected", stop="quiescent", leader=n, term=1, violations=0,
        within_model=True, max_hop_s=1e-4, false_suspicions=0, delta_s=0.05, faults_planned=int(crashed),
        faults_fired=int(crashed), fault_log="", messages=n * n, announcements=n, detector_messages=0, stale_messages=0,
        sent=n * n, duplicated=0, received=n * n, dropped=0, lost=0, in_flight=0, bytes=9 * n * n, max_sent_by_node=n,
        causal_depth=3, epochs=1, timeouts=0, churn=0, detect_s=5e-4 if crashed else None, elect_s=1e-3 * (number + 1),
        agree_s=2e-3 * (number + 1), quiet_s=1e-4, leaderless_s=2e-3, overlap_s=0.0, wall_s=0.01, cpu_s=0.002,
        max_rss_kb=16000, ctx_switches=20, log_lost=0, error="",
    )  # fmt: skip
    return msgspec.structs.replace(row, **changes)


def get_cell(row: Trial | SystemTrial, column: str) -> Any:
    """A value as a run stores it: a time of 3 s is 3.0."""
    value = getattr(row, column, None)
    return float(value) if type(value) is int and column in TRIALS_TABLE.floats else value


def number_seeds(rows: Sequence[Trial | SystemTrial]) -> Sequence[Trial | SystemTrial]:
    """Give the trials of each cell the seeds 1, 2 and so on, unless a test has chosen any: a seed counts once."""
    if any(row.seed != 1 for row in rows):
        return rows
    cells = defaultdict[object, dict[int, int]](dict)  # the seed of each trial, by its number
    numbered = []
    for row in rows:
        seeds = cells[row.algorithm, row.parameters, row.n, row.fault]
        seed = seeds.setdefault(row.trial, len(seeds) + 1)
        numbered.append(msgspec.structs.replace(row, seed=seed) if isinstance(row, Trial) else row)
    return numbered


def write_run(folder: Path, rows: Sequence[Trial | SystemTrial], **manifest: Any) -> Path:
    """A run's folder, written with plain csv and json."""
    folder.mkdir(parents=True)
    (folder / "manifest.json").write_text(json.dumps({"schema": SCHEMA, "run": folder.name, **manifest}))
    with (folder / "trials.csv").open("w", newline="") as file:
        writer = csv.writer(file)
        writer.writerow(COLUMNS)
        writer.writerows([get_cell(row, column) for column in COLUMNS] for row in number_seeds(rows))
    with (folder / "kinds.csv").open("w", newline="") as file:
        writer = csv.writer(file)
        writer.writerow(("trial", "kind", "class", "count", "bytes"))
        for row in rows:
            *others, announcement = KINDS.get(row.algorithm, ("Draw", "Won"))
            writer.writerows((row.trial, kind, "election", 10 + row.trial, 90) for kind in others)
            writer.writerow((row.trial, announcement, "announcement", row.n, 9 * row.n))
            writer.writerow((row.trial, "Heartbeat", "detector", 1000, 9000))
    return folder


def grid(algorithms: tuple[str, ...] = ("bully", "chang_roberts"), trials: int = 4) -> list[Trial]:
    """Rows of a small run: two sizes, two faults."""
    cells = [
        (algorithm, n, fault)
        for n in (4, 8)
        for fault in ("none", "leader-crash")
        for _ in range(trials)
        for algorithm in algorithms
    ]
    return [make_trial(number, *cell) for number, cell in enumerate(cells)]


def read(folder: Path, rows: Sequence[Trial | SystemTrial], **manifest: Any) -> Results:
    return load_results(write_run(folder, rows, **manifest))


def row_of(page: str, table: str, *words: str) -> dict[str, str]:
    """The first table row in the page that has each of the words as a cell: its texts by the heads of their columns."""
    body = page.split(f'<table id="{table}"', 1)[1].split("</table>", 1)[0]

    def read(row: str, tag: str) -> list[str]:
        return [html.unescape(re.sub("<[^>]*>", "", cell)) for cell in re.findall(f"<{tag}.*?</{tag}>", row, re.S)]

    heads, *rows = body.split("<tr>")[1:]
    cells = next(cells for row in rows if {*words} <= {*(cells := read(row, "t[hd]"))})
    return dict(zip(read(heads, "th"), cells, strict=True))


def read_lines(grid: Grid) -> list[dict[str, str]]:
    """The texts of each row of a grid, by the heads of their columns."""
    heads = [grid.title, *(column.head for column in grid.columns)]
    return [dict(zip(heads, [label, *(it.text for it in entries)], strict=True)) for label, entries in grid.rows]


def view_of(page: str) -> dict[str, Any]:
    """The traces that a page embeds."""
    data: dict[str, Any] = json.loads(page.split('id="data">', 1)[1].split("</script>", 1)[0])
    return data


HEARTBEAT = "heartbeat:period=50ms,timeout=250ms"
PAUSE, HALVES = "pause:leader,for=600ms", "partition:halves,for=800ms"


def noticed(number: int, algorithm: str = "bully", n: int = 8, fault: str = "leader-crash", **changes: Any) -> Trial:
    """A plausible row of a run with heartbeats: 20 periods, in which a failure detector sends 2n - 1 messages each."""
    changes = {"detector": HEARTBEAT, "detector_messages": 20 * (2 * n - 1), "wall_s": 1.0, "detect_s": 0.25} | changes
    return make_trial(number, algorithm, n, fault, **changes)


def lossy() -> list[Trial]:
    """Ten trials at each of three rates of loss. Bully always elects; Ring fails 0, 2 and 8 times."""
    failure: dict[str, Any] = {"verdict": "no_leader", "leader": None, "within_model": False}
    rows = list[Trial]()
    for fault, failures in {"none": 0, "loss:0.3": 8, "loss:0.1": 2}.items():
        for rep in range(10):
            rows.append(make_trial(len(rows), "bully", fault=fault, messages=60 + rep**2))
            rows.append(make_trial(len(rows), "ring", fault=fault, **(failure if rep < failures else {})))
    return rows


ENDS: list[dict[str, Any]] = [
    {},
    {"verdict": "no_leader", "leader": None, "within_model": False},
    {"verdict": "split", "within_model": False, "faults_planned": 2},
    {"verdict": "unknown", "stop": "horizon", "within_model": False, "leaderless_s": 99.0},
    {"violations": 2, "overlap_s": 0.1, "within_model": False},
    {"overlap_s": 0.2},
    {"verdict": "split"},
    {"violations": 2},
    {"lost": 1},
    {"in_flight": 1, "sent": 65},
    {"stop": "error", "verdict": "unknown", "error": "boom"},
    {"faults_fired": 0, "verdict": "split", "violations": 2, "leaderless_s": 99.0, "messages": 10**6},
    {"faults_fired": 0},
]
