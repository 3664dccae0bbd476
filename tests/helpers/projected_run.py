"""Write a made-up run of the default profile's kind: measured in rounds, projected, and partly simulated."""

from itertools import count, product
from pathlib import Path
from typing import Any

from bench.trial.row import Trial
from tests.helpers.fake_runs import HEARTBEAT, make_trial, write_run

# The latency (ms) at n = 8 on this machine, in a data centre and between regions; half of it at n = 4
LATENCIES = {"bully": (20, 2, 100), "lamport": (30, 4, 300), "chang_roberts": (5, 16, 1600)}
SIZES = (4, 8)
FAULTS = ("none", "leader-crash")
TRIALS = 5
PATTERNS = ("leader-crash", "cascade:2", "leader-crash+loss:0.05")
IDLE = "none:for=500ms"
HEADLINE: dict[str, Any] = {
    "algorithms": [*LATENCIES],
    "nodes": SIZES,
    "faults": FAULTS,
    "trials": TRIALS,
    "delta": "50ms",
}
GRIDS = [
    HEADLINE | {"algorithms": ["bully", "raft"], "faults": [*PATTERNS, IDLE], "detector": "heartbeat", "trials": 1},
    HEADLINE | {"algorithms": ["bully", "franklin"], "engine": "simulate", "trials": 1},
]
LEFT_OUT = {"engine": "processes", "algorithm": "bully", "fault": PATTERNS[-1], "detector": "heartbeat"}


def list_headline(place: int, scale: float = 1.0, **changes: Any) -> list[Trial]:
    """List the headline trials, with the latencies at index `place` of `LATENCIES` times `scale`."""
    rows = []
    for number, (n, fault, rep, name) in enumerate(product(SIZES, FAULTS, range(TRIALS), LATENCIES)):
        latency = scale * LATENCIES[name][place] / 1e3 * n / 8
        waits = name == "bully" and fault == "leader-crash"
        own: dict[str, Any] = {"elect_s": latency, "agree_s": 0.0, "rep": rep, "timeouts": int(waits)}
        if "wall_s" not in changes:
            own |= {"round": rep, "cpu_s": 2 * latency, "uss_kb": 3072 if rep == 0 else None}
        rows.append(make_trial(number, name, n, fault, **own | changes))
    return rows


def list_others(first: int) -> list[Trial]:
    """List the trials of `GRIDS`, numbered from `first`."""
    numbers = count(first)
    rows = []
    for number, (n, fault, name) in zip(numbers, product(SIZES, (*PATTERNS, IDLE), ("bully", "raft")), strict=False):
        own: dict[str, Any] = {"leaderless_s": 0.01 * n * (2 if fault == "cascade:2" else 1)}
        if fault == "cascade:2":
            own["failover_s"] = 0.01 * n
        if fault == IDLE:
            own |= {"idle_messages_s": 40.0 * n, "idle_bytes_s": 400.0 * n}
        if (name, n, fault) == ("raft", 4, "cascade:2"):
            own |= {"verdict": "no_leader", "within_model": False, "no_quorum": True}
        if (name, fault) != (LEFT_OUT["algorithm"], LEFT_OUT["fault"]):
            rows.append(make_trial(number, name, n, fault, detector=HEARTBEAT, detector_messages=99, **own))
    simulated = product(SIZES, FAULTS, ("bully", "franklin"))
    for number, (n, fault, name) in enumerate(simulated, rows[-1].trial + 1):
        rows.append(make_trial(number, name, n, fault, engine="simulate", wall_s=None, cpu_s=None))
    return rows


def projected_run(folder: Path, error: float = 0.1, **manifest: Any) -> Path:
    """Write the run, in which the model overestimates every measured latency by the fraction `error`."""
    headline = list_headline(0)
    write_run(
        folder,
        [*headline, *list_others(len(headline))],
        settings=HEADLINE | {"also": GRIDS},
        machine={"cores": 2},
        not_applicable=[LEFT_OUT | {"reason": "assumes reliable channels"}],
        **manifest,
    )
    simulated: dict[str, Any] = {"engine": "simulate", "wall_s": None}
    projections = {
        "this-machine": list_headline(0, 1 + error, cores="2", **simulated),
        "data-centre": list_headline(1, cores="each", **simulated),
        "regions": list_headline(2, cores="each", delta_s=0.172, **simulated),
    }
    for name, rows in projections.items():
        write_run(folder / "projections" / name, rows, finished=True)
    return folder
