"""Model etcd with the suite's Raft, and state the limits of its flags.

The limits are those of etcd's tuning guide, https://etcd.io/docs/v3.5/tuning.
"""

from math import ceil

DEFAULT_TIMEOUT_S = 1.0
DEFAULT_HEARTBEAT_S = 0.1
MAX_TIMEOUT_S = 50.0
MIN_HEARTBEATS = 5  # etcd refuses a timeout of fewer heartbeat intervals
MIN_ROUND_TRIPS = 10  # in a timeout
MIN_HEARTBEAT_S = 0.01  # as in the adapter of real etcd
MIN_RTO_S = 0.2  # Linux waits so long, and a round trip, before it retransmits
READ_TIMEOUT_S = 5.0  # after which etcd closes a silent connection: ConnReadTimeout in rafthttp
SYN_TIMES_S = (0, 1, 2, 3, 4, 5, 7, 11, 19, 35, 67)  # when Linux 6.5 sends a request to connect
MIN_LEASE_TIMEOUTS = 1.5  # minTTL in etcdserver, which is rounded up to seconds
CLIENT_DEADLINE_S = 10.0  # Kubernetes' RenewDeadline and Patroni's retry_timeout, by default
MAX_LOSS = 0.05  # beyond it, TCP's backoff matters, and a lost message is no model of that


def raft_parameters(timeout_s: float, heartbeat_s: float) -> list[str]:
    """Return the parameters with which Raft times its elections as etcd does."""
    return [
        # etcd counts ticks of one heartbeat interval, and the first may come at once
        f"raft.timeout={(timeout_s - heartbeat_s) * 1e3:g}ms",
        f"raft.spread={timeout_s * 1e3:g}ms",
        f"raft.heartbeat={heartbeat_s * 1e3:g}ms",
        "raft.pre_vote=on",
        "raft.check_quorum=on",
        "raft.quorum_window=timeout",
    ]


def tcp_silence(outage_s: float, heartbeat_s: float, round_trip_s: float) -> float:
    """Return for how long (s) an outage blocks a TCP connection that carries heartbeats.

    The connection stays blocked until a retransmission gets through. The first follows the next
    heartbeat or a loss probe, and the wait doubles each time. After a long silence, etcd
    connects again instead.
    """
    wait = MIN_RTO_S + round_trip_s
    retransmission = min(heartbeat_s, wait)
    # On average, the first heartbeat is lost half an interval into the outage
    while retransmission < outage_s - heartbeat_s / 2:
        retransmission += wait
        wait *= 2
    if retransmission < READ_TIMEOUT_S:
        return max(outage_s, retransmission)
    attempts = (READ_TIMEOUT_S + time for time in SYN_TIMES_S)
    return next((time for time in attempts if time > outage_s), outage_s)


def shortest_lease_s(timeout_s: float) -> int:
    """Return the TTL to which etcd silently raises that of any shorter lease."""
    return ceil(MIN_LEASE_TIMEOUTS * timeout_s)


def format_flags(timeout_s: float, heartbeat_s: float) -> str:
    """Return etcd's flags. Pre-Vote is off by default before version 3.5."""
    times = f"--heartbeat-interval={heartbeat_s * 1e3:.0f} --election-timeout={timeout_s * 1e3:.0f}"
    return f"{times} --pre-vote=true"
