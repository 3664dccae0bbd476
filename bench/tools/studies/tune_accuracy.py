"""Compare the predictions of `tune -a etcd` with real etcd, under the described pauses and outages.

    python -m bench.tools.studies.tune_accuracy

It prints the table of bench/docs/studies/tune.md, and exits 1 if a prediction is off. It needs etcd and
network namespaces. The clusters mostly wait, so they run side by side.
"""

import json
import random
import subprocess
import sys
import time
from contextlib import suppress
from multiprocessing import Pool
from pathlib import Path
from tempfile import TemporaryDirectory

from scipy.stats import binomtest

from bench.services.adapters.servers.etcd import Etcd
from bench.services.infra.netns import VirtualNetwork
from bench.services.infra.process_groups import Servers
from bench.services.model import ask
from tests.helpers.cuts import cut_links

EVENTS = 30  # for each row
OUTAGES_S = (0.3, 0.3, 0.4, 0.5, 0.5, 0.9, 1.0, 1.1, 1.2, 2.0)  # in an hour
# The name, the nodes, the latency and the pauses of each network, and rejected timeouts (s) to try
NETWORKS = (
    ("3 nodes, 1 ms, pauses of 2.7 s", 3, "1ms", "2.7s/6h", (1, 3)),
    ("3 nodes, ten outages of 0.3 to 2 s", 3, "ping.txt", "none", (0.3, 1)),
    ("5 regions, pauses of 1.2 s", 5, "five-regions", "1.2s/1h", (0.5, 1)),
)


def write_ping(path):
    """Write an hour of probes, 100 ms apart, with `OUTAGES_S`."""
    rng = random.Random(1)
    probes = [f"{rng.lognormvariate(2.3, 0.3):.2f}" for _ in range(36_000)]
    for number, length in enumerate(OUTAGES_S, 1):
        lost = round(10 * length)
        probes[3000 * number : 3000 * number + lost] = ["lost"] * lost
    path.write_text("\n".join(probes))


def tune(folder, *words):
    command = [sys.executable, "-m", "bench", "tune", "-a", "etcd", "--json", "--no-report", *words]
    return json.loads(subprocess.run(command, cwd=folder, check=True, stdout=subprocess.PIPE).stdout)


def pick_events(events):
    """Return `EVENTS` of the described events, each as often as its frequency asks."""
    rarest = min(event["per_hour"] for event in events)
    all_of_them = [event for event in events for _ in range(round(event["per_hour"] / rarest))]
    return [all_of_them[number * len(all_of_them) // EVENTS] for number in range(EVENTS)]


def hand_over(servers, rng):
    """Move the leadership, so that each server draws a new timeout, as after any election."""
    addresses = [f"{server.admin}:{server.ports[0]}" for server in servers.all]
    (leader,) = servers.poll_leaders()
    successor = rng.choice([index for index in range(len(addresses)) if index != leader])
    member = ask(addresses[successor], "/v3/maintenance/status", {})["header"]["member_id"]
    # The reply may take longer than `ask` waits
    with suppress(OSError):
        ask(addresses[leader], "/v3/maintenance/transfer-leadership", {"targetID": member})
    time.sleep(1 + rng.random())
    servers.wait_for_leader()


def inject(servers, event):
    """Pause or isolate the leader, and wait until TCP has recovered."""
    (leader,) = servers.poll_leaders()
    if event["cause"] == "pauses":
        servers.pause(leader)
        time.sleep(event["length_s"])
        servers.resume(leader)
    else:
        # `Servers.cut` starts programs, which would lengthen a short outage
        n = len(servers.all)
        for is_dropped, wait in ((True, event["length_s"]), (False, event["length_s"])):
            for source, target in cut_links("leader-alone", list(range(n)), leader):
                servers.network.dropped_links[source * n + target] = is_dropped
            time.sleep(wait)
    time.sleep(1.5)
    servers.wait_for_leader()


def count_lost_leaders(n, latency, candidate, events):
    """Return after how many of the events real etcd has a later term."""
    rng = random.Random(1)
    times = {"heartbeat": candidate["heartbeat_s"] * 1e3, "election": candidate["timeout_s"] * 1e3}
    lost = 0
    with TemporaryDirectory() as folder:
        servers = Servers(Etcd(times | {"pre_vote": "yes"}), n, Path(folder), VirtualNetwork(n, latency))
        try:
            servers.wait_for_leader()
            for event in events:
                hand_over(servers, rng)
                term = max(servers.query(server).term for server in servers.all)
                inject(servers, event)
                lost += max(servers.query(server).term for server in servers.all) > term
        finally:
            servers.close()
    return lost


def plan(folder):
    """Return the first cells of each row, the predicted fraction, and the job that measures it."""
    write_ping(folder / "ping.txt")
    rows = []
    for name, n, latency, pauses, rejected in NETWORKS:
        path = str(folder / latency) if latency.endswith(".txt") else latency
        words = ["-n", str(n), "--latency", path, "--pauses", pauses, "--target", "1/day"]
        result = tune(folder, *words, *(["--interval", "100ms"] if latency.endswith(".txt") else []))
        per_hour = sum(event["per_hour"] for event in result["events"])
        candidates = {candidate["timeout_s"]: candidate for candidate in result["candidates"]}
        for timeout in (*rejected, result["recommended"]["timeout_s"]):
            candidate = candidates[timeout]
            rate = sum(candidate["causes"][cause]["per_hour"] for cause in ("pauses", "outages"))
            cells = f"| {name} | {timeout:g} s | {candidate['verdict']} |"
            rows.append((cells, rate / per_hour, (n, path, candidate, pick_events(result["events"]))))
    return rows


def main():
    with TemporaryDirectory() as folder:
        rows = plan(Path(folder))
        with Pool(len(rows)) as pool:
            counts = pool.starmap(count_lost_leaders, [job for _, _, job in rows], chunksize=1)
    print(f"| network | timeout | `tune` says | predicted elections in {EVENTS} events | measured (95% interval) |")
    print("| --- | --- | --- | --- | --- |")
    is_off = False
    for (cells, predicted, _), lost in zip(rows, counts, strict=True):
        low, high = binomtest(lost, EVENTS).proportion_ci()
        print(f"{cells} {EVENTS * predicted:.1f} | {lost} ({EVENTS * low:.1f} to {EVENTS * high:.1f}) |")
        is_off |= not low <= min(1, predicted) <= high or ("recommended" in cells and lost > 0)
    return int(is_off)


if __name__ == "__main__":
    sys.exit(main())
