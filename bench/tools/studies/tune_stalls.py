"""Measure how long real etcd stalls writes, with the flags that `tune` recommends and with the defaults.

    python -m bench.tools.studies.tune_stalls

It prints the table of bench/docs/studies/tune.md. It exits 1 if writes stall longer with the recommended flags, and `tune`
did not say so. It needs etcd and network namespaces.
"""

import random
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from itertools import pairwise
from multiprocessing import Pool
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

from bench.services.adapters.servers.etcd import Etcd
from bench.services.infra.netns import VirtualNetwork
from bench.services.infra.process_groups import Servers
from bench.services.model import ask
from bench.tools.studies.tune_accuracy import hand_over, tune
from bench.tune import etcd

EVENTS = 8  # for each cell
PERIOD_S = 0.1  # between two writes, which do not wait for one another
QUICK = ("-n", "3", "-t", "60", "--observe", "1min")
GAP = "--latency gap.txt --interval 200ms"  # an hour of probes, with a gap of 8 s
CASES = (
    "--pauses 500ms/1h,2.7s/6h",
    "--pauses 500ms/1h,2.7s/6h --target 1/day",
    GAP,
    f"{GAP} --target 1/day",
)


def write_key(address):
    """Return when etcd acknowledged a write (s), or None if it did not."""
    with suppress(OSError):
        if "header" in ask(address, "/v3/kv/put", {"key": "aw==", "value": "dg=="}):
            return time.monotonic()
    return None


def inject(servers, leader, cause, length_s):
    """Pause or isolate the leader, and wait until the cluster has recovered."""
    time.sleep(1)
    if cause == "pauses":
        servers.pause(leader)
        time.sleep(length_s)
        servers.resume(leader)
    else:
        servers.cut(leader, "leader-alone")
        time.sleep(length_s)
        servers.heal()
    time.sleep(3)
    servers.wait_for_leader()


def measure_stall(servers, cause, length_s):
    """Return the longest time (s) between two writes through a follower, around an event of the leader."""
    servers.wait_for_leader()
    leader = min(servers.poll_leaders())
    follower = servers.all[leader - 1]
    began = time.monotonic()
    writes = []
    with ThreadPoolExecutor(20) as pool:
        injected = pool.submit(inject, servers, leader, cause, length_s)
        while not injected.done():
            writes.append(pool.submit(write_key, f"{follower.admin}:{follower.ports[0]}"))
            time.sleep(PERIOD_S)
        injected.result()
        ended = time.monotonic()
    acknowledged = filter(None, (write.result() for write in writes))
    return max(after - before for before, after in pairwise(sorted([began, *acknowledged, ended])))


def measure_stalls(times, cause, length_s):
    """Return the stalls (s) of `EVENTS` events, and the TTL that etcd grants for one of 1 s."""
    rng = random.Random(1)
    flags = {"election": times[0] * 1e3, "heartbeat": times[1] * 1e3, "pre_vote": "yes"}
    stalls = []
    with TemporaryDirectory() as folder:
        servers = Servers(Etcd(flags), 3, Path(folder), VirtualNetwork(3))
        try:
            servers.wait_for_leader()
            for _ in range(EVENTS):
                hand_over(servers, rng)
                stalls.append(measure_stall(servers, cause, length_s))
            print(times, cause, length_s, [round(stall, 2) for stall in stalls], file=sys.stderr)
            first = servers.all[0]
            return stalls, int(ask(f"{first.admin}:{first.ports[0]}", "/v3/lease/grant", {"TTL": 1})["TTL"])
        finally:
            servers.close()


def format_stalls(stalls):
    return f"{median(stalls):.2f} ({min(stalls):.2f} to {max(stalls):.2f})"


def main():
    default = (etcd.DEFAULT_TIMEOUT_S, etcd.DEFAULT_HEARTBEAT_S)
    rows = []
    with TemporaryDirectory() as folder:
        Path(folder, "gap.txt").write_text("0.4\n" * 9000 + "lost\n" * 40 + "0.4\n" * 8960)
        for case in CASES:
            result = tune(folder, *QUICK, *case.split(), *([] if GAP in case else ["--latency", "200us"]))
            print(case, *result["answer"], sep="\n  ", file=sys.stderr)
            times = (result["recommended"]["timeout_s"], result["recommended"]["heartbeat_s"])
            is_warned = any("longer stalls" in line for line in result["answer"])
            rows += [(case, is_warned, times, (it["cause"], it["length_s"])) for it in result["events"]]
    jobs = sorted({(flags, *event) for *_, times, event in rows for flags in (times, default)}, reverse=True)
    with Pool(3, maxtasksperchild=1) as pool:
        measured = dict(zip(jobs, pool.starmap(measure_stalls, jobs, chunksize=1), strict=True))
    print("| options | timeout | event | stall (s) | with the defaults | warned | shortest lease |")
    print("| --- | --- | --- | --- | --- | --- | --- |")
    is_off = False
    for case, is_warned, times, (cause, length) in rows:
        stalls, lease = measured[times, cause, length]
        before, _ = measured[default, cause, length]
        cells = [f"`{case}`", f"{times[0]:g} s", f"{cause[:-1]} of {length:g} s", format_stalls(stalls)]
        cells += [format_stalls(before), "yes" if is_warned else "no", f"{lease} s"]
        print(f"| {' | '.join(cells)} |")
        is_off |= median(stalls) > median(before) + PERIOD_S and not is_warned
        is_off |= lease != etcd.shortest_lease_s(times[0])
    return int(is_off)


if __name__ == "__main__":
    sys.exit(main())
