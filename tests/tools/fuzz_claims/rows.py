"""Rows: reads a run again, with `csv` alone.

It shares nothing with `bench`, so that both cannot be wrong in the same way.
"""

import csv
import json
import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from itertools import product
from pathlib import Path
from statistics import median
from typing import Any

Row = dict[str, str]
TIMES = ("detect_s", "elect_s", "agree_s", "quiet_s", "leaderless_s", "overlap_s")


def read(*folders: Path) -> list[Row]:
    """The rows of all these folders, without the times that were taken on another host than most.

    More columns: `folder` is its run; `two_s` is for how long two led, on whichever host; `planned` how many trials
    there should be; and `counts` whether this one says something.
    """
    rows = list[Row]()
    planned = 0
    for folder in folders:
        with (folder / "trials.csv").open(newline="") as file:
            rows += [row | {"folder": str(folder)} for row in csv.DictReader(file)]
        manifest = json.loads((folder / "manifest.json").read_text())
        if "remeasured" in manifest:  # a study replaced cells, so the grids no longer give their sizes
            planned += manifest["trials"]
            continue
        for grid in (manifest["settings"], *manifest["settings"]["also"]):
            planned += count_planned(grid, manifest.get("not_applicable", []))
    for row in rows:
        row |= {"two_s": row["overlap_s"], "successor_s": row.get("failover_s", "")}
        row |= {"planned": str(planned), "counts": "yes" if says_something(row) else "no"}
    name_all(rows)
    for row in find_away(rows):
        row.update(dict.fromkeys((*TIMES, "failover_s"), ""))
    for row in rows:
        times = filter(None, (row["leaderless_s"], row.get("failover_s")))
        row["failover_time_s"] = max(times, key=float, default="") if has_failover(row) else ""
        hits = re.findall(r": (?:crash|pause|cut) \d+ \(leader\)", row.get("fault_log", ""))
        if len(hits) == 1 and row.get("failover_s") and not is_real(row):
            row["failover_time_s"] = row["failover_s"]
    return rows


def find_length(fault: str) -> float:
    """For how many seconds a fault lasts."""
    found = re.search(r"for=([\d.]+)(m?s)", fault)
    if not found:
        return 0.0
    length = float(found[1])
    return length / 1e3 if found[2] == "ms" else length


def had_effect(row: Row) -> bool:
    """Whether a real system showed a fault, or had a successor while its leader was paused or isolated."""
    needs_successor = is_real(row) and row["fault"].startswith(
        ("pause:leader", "partition:leader-alone", "service-split")
    )
    if not needs_successor or row["verdict"] != "elected" or float(row["two_s"] or 0):
        return True
    if row["successor_s"]:
        return float(row["successor_s"]) < find_length(row["fault"])
    struck = re.match(r"p[^;]*: (?:pause|cut) (\d+)", row["fault_log"])  # older rows say only who led in the end
    is_replaced = struck is not None and row["leader"] != str(int(struck[1]) + 1)
    return is_replaced and float(row["leaderless_s"] or 0) < find_length(row["fault"])


def has_failover(row: Row) -> bool:
    """Return whether a leader was replaced. Rows without the availability columns tell that only of a crash."""
    if is_real(row) and not row.get("failover_s"):  # the leaderless time tells it only of a leader that stopped
        if row["fault"].startswith("pause:leader"):
            return float(row["leaderless_s"] or 0) >= 0.0005
        return bool(re.search("leader-crash|leader-leave|power-loss", row["fault"]))
    has_crashed = row["fault"] == "leader-crash" or re.search(r"crash \d+ \(leader", row["fault_log"])
    return bool(row.get("failover_s") or (has_crashed and not row.get("observed_s")))


def count_planned(grid: dict[str, Any], not_applicable: list[dict[str, str]]) -> int:
    """Return how many trials a grid has, without the cells that do not apply."""
    cells = set(product(grid["algorithms"], grid["faults"]))
    for cell in not_applicable:
        if (cell["engine"], cell["detector"]) == (grid.get("engine"), grid.get("detector")):
            cells.discard((cell["algorithm"], cell["fault"]))
    return int(grid["trials"] * len(cells) * len(grid["nodes"]))


def name_all(rows: list[Row]) -> None:
    """Name what ran so that each name stands for one program with the same settings."""
    labels = label_files({row["algorithm"] for row in rows if row["algorithm"].endswith(".toml")})
    chosen = defaultdict[str, set[str]](set)
    for row in rows:
        if not row.get("cut_shape"):  # the variants of `cut:every` have a chart of their own
            chosen[row["algorithm"]].add(row["parameters"])
    for row in rows:
        settings = row["parameters"]
        if not is_real(row):  # an algorithm without others has its bare name
            settings = settings if len(chosen[row["algorithm"]]) > 1 else ""
        row["algorithm"] = name_one(labels.get(row["algorithm"], row["algorithm"]), settings)


def name_one(name: str, settings: str) -> str:
    return f"{name} [{settings}]" if settings else name


def label_files(names: set[str]) -> dict[str, str]:
    """What a reader sees of services that are described by files: as much of the path as no other has."""
    paths = {name: Path(name).with_suffix("").parts for name in names}
    stems = {parts[-1] for parts in paths.values()}
    is_usual = len(stems) == 1 and (len(names) > 1 or "service" in stems)  # then only the folders say something
    labels = dict[str, str]()
    for name, parts in paths.items():
        length = 1 + is_usual
        while sum(other[-length:] == parts[-length:] for other in paths.values()) > 1:
            length += 1
        labels[name] = "/".join(parts[-length : len(parts) - is_usual])
    return labels


def find_away(rows: Iterable[Row]) -> Iterator[Row]:
    """The trials on another host than most of their size and fault. Of two with as many, the first by name counts."""
    places = defaultdict[tuple[str, ...], list[Row]](list)
    for row in rows:
        if row["host"]:
            places[row["fault"], row["detector"], row["n"]].append(row)
    for alike in places.values():
        hosts = Counter(row["host"] for row in alike)
        most = min(hosts, key=lambda host: (-hosts[host], host))
        yield from (row for row in alike if row["host"] != most)


def counts(row: Row) -> bool:
    """Whether a trial says something."""
    return row["counts"] == "yes"


def says_something(row: Row) -> bool:
    """Not if it was killed, or if its fault hit nothing although it would have had to.

    Nor does a real system say anything that did not start, or whose machine was disturbed.
    """
    is_disturbed = "this machine" in row["error"]
    if row["stop"] == "killed" or (is_real(row) and (row["stop"] == "error" or is_disturbed)):
        return False
    return not elected_well(row) or int(row["faults_fired"]) >= int(row["faults_planned"])


def is_broken(row: Row) -> bool:
    """Whether a trial of an algorithm shows an error: a node raised an exception, or a property was violated."""
    return row["stop"] == "error" or (row["within_model"] == "True" and not elected_well(row))


def elected_well(row: Row) -> bool:
    return row["verdict"] == "elected" and row["violations"] == "0"


def find(rows: Iterable[Row], **columns: object) -> list[Row]:
    """Those that count and have these values."""
    found = list(rows)
    for name, value in (columns | {"counts": "yes"}).items():
        wanted = str(value)
        found = [row for row in found if row[name] == wanted]  # in one loop it takes four times as long
    return found


def list_values(rows: Iterable[Row], *columns: str) -> list[float]:
    """The sum of some columns, in each row that has them all."""
    return [sum(float(row[name]) for name in columns) for row in rows if all(row[name] for name in columns)]


def find_median(rows: Iterable[Row], *columns: str) -> float:
    """The median over trials that elected a leader; NaN if there is none."""
    values = list_values((row for row in rows if row["verdict"] == "elected"), *columns)
    return median(values) if values else float("nan")


def is_real(row: Row) -> bool:
    """Whether it is a trial of a real system."""
    return row["engine"] == "systems"


def is_unseated(row: Row) -> bool:
    """Whether another one leads after the leader paused. Positions begin at 0, and ids at 1."""
    paused = re.search(r": pause (\d+)", row["fault_log"])
    return paused is not None and row["leader"] != str(int(paused[1]) + 1)
