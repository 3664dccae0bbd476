"""List the corrections of the suite, which say what stored trials differ from today's.

Merges, `compare`, resume, replay and the gate all read `CORRECTIONS`.

If a change of the suite gives some trials other rows, add one entry. For a changed algorithm, the
entry can wait until the release. An entry names a schema that no release has yet, so the first
entry after a release also raises `SCHEMA` in `row.py`.

The function `applies` selects the affected trials, and a `file` limits the entry to that algorithm
and its subclasses. Merges then keep the older trials apart, `compare` blames no algorithm for a
difference in them, resume and replay warn, and the gate does not compare the sampled means of an
older baseline. If only a few columns change, name them in `columns`.

`tests/integration/trial/test_corrections.py` tests each entry, and asks for an example if none of
its own fits. Also add a row to the changelog's table of corrected results.
"""

from collections.abc import Callable
from enum import StrEnum
from functools import cache
from itertools import permutations
from typing import NamedTuple

from bench.trial.faults.parser import Fault, list_steady_delays
from bench.trial.faults.plan import Crash, Cut, Leave
from bench.trial.faults.spec import FaultSpec, read_fault

SLOW_ANSWER_S = 2.5  # a shorter pause of a real server was taken for one
# These crash nodes at any time, wherever they stand in the text
EARLY_CRASHES = ("crash", "crash-at", "winner-crash", "churn")


class OldSetting(StrEnum):
    """A field of `Settings` with which today's code repeats trials as they ran."""

    RULES = "old_rules"
    NETWORK = "old_network"


class StoredTrial(NamedTuple):
    """What the corrections depend on. A baseline knows only some of it."""

    schema: int
    fault: str = "none"
    old_settings: frozenset[OldSetting] = frozenset()
    files: frozenset[str] = frozenset()  # below algorithms/, whose code it ran
    parameters: str = ""
    is_users_code: bool = False
    all_start: bool = True  # whether every node is an initiator
    n: int = 0
    link_delay: str = ""
    has_nodes: bool = False  # whether an algorithm ran on real processes
    is_virtual: bool = False  # whether those had the virtual clock
    is_real: bool = False  # a real system or a recipe
    has_requests: bool = False  # as only a recipe has
    uses_postgres: bool = False  # a PostgreSQL that the suite started
    has_detector: bool = False  # whether the suite's heartbeats ran
    is_direct: bool = False  # whether those were `heartbeat:direct`
    has_own_heartbeats: bool = False
    has_dead: bool = False
    is_on_graph: bool = False
    uses_graph_links: bool = False  # unlike an overlay
    is_disconnected: bool = False
    has_long_laps: bool = False  # whether n hops on its ring or graph may decide the horizon
    is_flooded: bool = False  # whether it had enough events for a guard
    lacked_room: bool = False  # for a record, or in a log
    has_other_network: bool = False  # whether `OldSetting.NETWORK` matters to it
    ran_out: bool = False  # whether it reached its horizon
    has_settled: bool = False
    is_blamed: bool = False  # whether it elected no leader, although it was within the model
    no_quorum: bool = False
    lacks_failover: bool = False  # whether its leader was replaced, but it has no failover time
    has_spurious_election: bool = False
    has_searched_seed: bool = False  # whether the search for its ids also chose its seed

    @property
    def spec(self) -> FaultSpec:
        return read_fault(self.fault)


class Correction(NamedTuple):
    """A change after which some trials run, or are measured, in another way."""

    since: int  # the first schema that has it
    reason: str
    applies: Callable[[StoredTrial], bool] | None = None  # None for all trials
    file: str | None = None  # below algorithms/; limits it to the trials that ran this code
    undone_by: OldSetting | None = None  # None if the old behaviour is gone
    # If it changes only these columns, older trials still pool with newer ones, but without them
    columns: tuple[str, ...] = ()

    @property
    def label(self) -> str:
        """Return what the column `rules` calls the trials before it."""
        if self.undone_by == OldSetting.NETWORK:  # that came in the middle of a schema
            return "before 0.7.0"
        return f"before schema {self.since}"

    @property
    def replaced_file(self) -> str | None:
        """Return its file, if it sets all older trials of that file apart."""
        return None if self.applies else self.file

    def is_newer_than(self, trial: StoredTrial) -> bool:
        return trial.schema < self.since or self.undone_by in trial.old_settings

    def concerns(self, trial: StoredTrial) -> bool:
        """Return whether it matters to such a trial, however old that is."""
        if self.file and self.file not in trial.files:
            return False
        return self.applies is None or self.applies(trial)


# Oldest first
CORRECTIONS = (
    Correction(
        6,
        "heartbeats no longer name the winner, and each detector has its own timeout",
        lambda it: it.has_detector,
        undone_by=OldSetting.RULES,
    ),
    Correction(
        6,
        "the wait for the first timeout is no longer part of the election",
        lambda it: it.has_own_heartbeats,
        undone_by=OldSetting.RULES,
    ),
    Correction(
        6,
        "a graph no longer gets new links around a node that is down",
        lambda it: it.is_on_graph and (it.has_dead or bool(it.spec.node_faults)),
        undone_by=OldSetting.RULES,
    ),
    Correction(
        6,
        "the link delay of real processes now belongs to the network",
        lambda it: it.has_nodes and _hits_delayed_nodes(it),
        undone_by=OldSetting.RULES,
    ),
    Correction(
        6,
        "a pause now ends when its process has caught up",
        lambda it: it.has_nodes and it.spec.pauses,
    ),
    Correction(
        7,
        "a cut now takes its roles from the live nodes, and keeps its links",
        lambda it: _cuts_late(it.spec),
    ),
    Correction(
        7,
        "a link that is down now stays down",
        lambda it: (it.has_nodes or it.is_real) and _disturbs_cut(it.spec),
    ),
    Correction(7, "a node that never resumes now counts as down", lambda it: it.spec.never_resumes),
    Correction(
        7,
        "no model covers a cut without an end",
        lambda it: any(map(_is_endless_strike, _list_cuts(it.spec))),
    ),
    Correction(
        7,
        "the horizon now covers all faults",
        lambda it: it.ran_out and (len(it.spec.actions) > 2 or "cascade" in it.spec.names),
    ),
    Correction(
        7,
        "an algorithm must now recover after its faults",
        lambda it: it.ran_out and _is_transient(it.spec),
    ),
    Correction(
        7,
        "a briefly paused server no longer counts as leading",
        lambda it: it.is_real and not it.has_requests and _pauses_briefly(it.spec),
    ),
    Correction(
        7,
        "δ now covers only occupied places, and names join the files of a network",
        lambda it: it.has_other_network,
        undone_by=OldSetting.NETWORK,
    ),
    Correction(8, "it now counts its quorums as ZooKeeper does", file="quorum/zookeeper_fle.py"),
    Correction(
        8, "reorder now has the rate that was asked for", lambda it: "reorder" in it.spec.names
    ),
    Correction(
        8, "two link faults of one kind now both apply", lambda it: _repeats_link_fault(it.spec)
    ),
    Correction(
        8,
        "a delay that equals --latency now raises δ",
        lambda it: list_steady_delays(it.spec.parts) == [it.link_delay],
    ),
    Correction(
        8,
        "a failover under a link fault now has a time",
        lambda it: it.spec.impairs_links and it.lacks_failover,
    ),
    Correction(
        8,
        "the shutdown at the horizon no longer counts",
        lambda it: it.has_nodes and it.ran_out and not it.no_quorum,
    ),
    Correction(
        9,
        "a false suspicion that a heartbeat has ended is no longer ended again",
        lambda it: it.has_nodes and it.has_detector and "false-suspicion" in it.spec.names,
    ),
    Correction(
        9,
        "guards now ignore the detector, and a trial that they stop has no finite downtime",
        lambda it: it.ran_out and it.is_flooded,
    ),
    Correction(
        9,
        "a restarted node now learns which nodes are down",
        lambda it: _has_new_detector(it) and _may_restart_uninformed(it),
    ),
    Correction(
        9,
        "real processes now count false suspicions around a restart as the simulator does",
        lambda it: it.has_nodes and it.has_detector and _restarts_among_faults(it.spec),
    ),
    Correction(
        9,
        "an election that fails while the detector stays wrong is now outside the model",
        lambda it: _has_new_detector(it) and it.is_blamed and _may_end_misinformed(it),
    ),
    Correction(
        9,
        "a server that refuses an older log now starts its election timer",
        # A subclass may have older logs without the parameter
        lambda it: _has_idle_nodes(it) and ("behind=" in it.parameters or it.is_users_code),
        file="quorum/raft.py",
    ),
    Correction(
        9,
        "the horizon now has time for the hops of a ring or a graph",
        lambda it: it.ran_out and it.has_long_laps,
    ),
    Correction(
        9,
        "a large record or a full log is no longer blamed on the algorithm",
        lambda it: it.has_nodes and it.lacked_room,
    ),
    Correction(
        9,
        "messages to a paused process no longer die with their sender",
        lambda it: it.has_nodes and _pauses(it.spec) and _crashes(it.spec),
    ),
    Correction(
        9,
        "a process that wins while it catches up with a pause now leads at once",
        lambda it: it.has_nodes and _pauses(it.spec),
    ),
    Correction(
        9,
        "on a graph, only followers with a path to the leader now count",
        lambda it: it.uses_graph_links and (it.is_disconnected or bool(_list_cuts(it.spec))),
    ),
    Correction(
        9,
        "a graph that late heartbeats may have split is now outside the model",
        lambda it: it.uses_graph_links and _has_new_detector(it) and _delays(it.spec),
    ),
    Correction(
        9,
        "real processes that have settled while they were watched no longer run one more timeout",
        lambda it: it.has_nodes and it.has_own_heartbeats and _is_watched(it.spec),
    ),
    Correction(
        9,
        "each trial of --ids best or worst now draws its own random numbers",
        lambda it: it.has_searched_seed,
    ),
    Correction(
        9,
        "the costs of real processes now include those that crash, and no restart",
        lambda it: it.has_nodes and (it.ran_out or _crashes(it.spec)),
        columns=("cpu_s", "ctx_switches", "max_rss_kb", "timeouts", "stale_messages"),
    ),
    Correction(
        9,
        "neither the set-up nor a restart of real processes now counts as an election",
        lambda it: it.has_nodes and _may_count_idle_epoch(it.spec),
        columns=("epochs", "churn", "causal_depth", "false_suspicions"),
    ),
    Correction(
        9,
        "a process that crashes as it wins no longer counts as a leader that served",
        lambda it: it.has_nodes and "winner-crash" in it.spec.names,
        columns=("leader_changes",),
    ),
    Correction(
        9,
        "the detector's messages no longer prolong a trial of real processes",
        lambda it: it.has_nodes and it.has_detector,
        columns=("quiet_s", "observed_s", "availability", "max_hop_s"),
    ),
    Correction(
        10,
        "the virtual clock now charges each node for its own work, and restarts nodes together",
        lambda it: it.is_virtual,
    ),
    Correction(
        10,
        "the link delay of each copy of a broadcast now begins when that copy is written",
        lambda it: it.has_nodes and (bool(it.link_delay) or "delay" in it.spec.names),
    ),
    Correction(
        10,
        "a hop of real processes no longer includes the wait for the copies before it",
        lambda it: it.has_nodes,
        columns=("max_hop_s",),
    ),
    Correction(
        10,
        "a node that missed an election no longer deposes the leader",
        lambda it: read_fault(it.spec.undelayed).names != ("none",),
        file="quorum/paxos.py",
    ),
    Correction(
        10,
        "an election that fails for want of a suspicion or a rerun is now outside the model",
        lambda it: it.is_blamed and _may_lack_suspicion(it),
    ),
    Correction(
        11,
        "the latency of a first election no longer includes the elections after it",
        lambda it: it.has_spurious_election and not it.spec.node_faults,
    ),
    Correction(
        11,
        "the virtual clock no longer drops a handler's wait for a command or a pool",
        lambda it: it.is_virtual and it.is_users_code,
    ),
    Correction(
        11,
        "each connection to PostgreSQL now takes two more requests, for its password",
        lambda it: it.uses_postgres,
        columns=("requests",),
    ),
)


@cache
def list_corrections(trial: StoredTrial) -> tuple[Correction, ...]:
    """List the corrections by which a stored trial differs from a new one, as a whole."""
    newer = (it for it in CORRECTIONS if it.is_newer_than(trial) and not it.columns)
    return tuple(it for it in newer if it.concerns(trial))


def find_unrepeatable(trial: StoredTrial) -> Correction | None:
    """Return the first correction that keeps today's code from repeating a trial, or None."""
    return next((it for it in list_corrections(trial) if not it.undone_by), None)


# -- the faults that they concern ----------------------------------------------------------------


def _hits_delayed_nodes(trial: StoredTrial) -> bool:
    is_delayed = bool(trial.link_delay or trial.spec.link_faults)
    return is_delayed and bool(trial.spec.node_faults)


def _has_idle_nodes(trial: StoredTrial) -> bool:
    """Return whether some nodes with their own heartbeats do not start. Under a fault, all do."""
    return not trial.all_start and read_fault(trial.spec.undelayed).names == ("none",)


def _has_new_detector(trial: StoredTrial) -> bool:
    """Return whether the suite's heartbeats ran, but not under the old rules, which are fixed."""
    return trial.has_detector and OldSetting.RULES not in trial.old_settings


def _may_restart_uninformed(trial: StoredTrial) -> bool:
    if trial.has_dead:
        return any(map(_restarts, trial.spec.parts))
    return not trial.is_direct and _restarts_among_faults(trial.spec)


def _restarts_among_faults(spec: FaultSpec) -> bool:
    """Return whether a node may restart while another is down, or cannot answer in time."""
    has_several = len(read_fault(spec.undelayed).parts) > 1 or "churn" in spec.names
    return has_several and any(map(_restarts, spec.parts))


def _may_end_misinformed(trial: StoredTrial) -> bool:
    may_miss_crash = _crashes(trial.spec) and len(trial.spec.parts) > 1 and not trial.is_direct
    return trial.has_settled or (trial.ran_out and may_miss_crash)


def _may_lack_suspicion(trial: StoredTrial) -> bool:
    if OldSetting.RULES in trial.old_settings:
        return False
    if trial.has_own_heartbeats:
        return "reelection.py" in trial.files and _crashes(trial.spec)
    return trial.has_dead or (not trial.all_start and bool(trial.spec.actions))


def _crashes(spec: FaultSpec) -> bool:
    return any(it.name in EARLY_CRASHES or _does(it, Crash) for it in spec.parts)


def _delays(spec: FaultSpec) -> bool:
    return not {"delay", "slow", "reorder"}.isdisjoint(spec.names)


def _is_watched(spec: FaultSpec) -> bool:
    """Return whether a trial may go on for a set time after its last fault."""
    is_observed = any(
        it.name in ("none", "observe") and "for" in it.parameters for it in spec.parts
    )
    return is_observed or spec.impairs_links


def _may_count_idle_epoch(spec: FaultSpec) -> bool:
    """Return whether a node may restart, or no election may follow the set-up."""
    has_set_up = any(part.form.settled for part in spec.parts)
    return any(map(_restarts, spec.parts)) or (has_set_up and not spec.is_leader_crash)


def _list_cuts(spec: FaultSpec) -> list[Fault]:
    return [part for part in spec.parts if _does(part, Cut) or part.name == "service-cut"]


def _pauses(spec: FaultSpec) -> bool:
    return spec.pauses or "random-pauses" in spec.names


def _pauses_briefly(spec: FaultSpec) -> bool:
    return spec.pauses and spec.interruption_s < SLOW_ANSWER_S


def _disturbs_cut(spec: FaultSpec) -> bool:
    """Return whether a cut meets another cut, a pause or a restart."""
    cuts = len(_list_cuts(spec))
    is_disturbed = cuts > 1 or _pauses(spec) or any(map(_restarts, spec.parts))
    return cuts > 0 and is_disturbed


def _is_transient(spec: FaultSpec) -> bool:
    interrupts = bool(_list_cuts(spec)) or _pauses(spec) or "false-suspicion" in spec.names
    return interrupts and not spec.loss


def _repeats_link_fault(spec: FaultSpec) -> bool:
    names = [part.name for part in spec.link_faults]
    return any(names.count(name) > 1 for name in ("loss", "delay", "duplicate"))


def _cuts_late(spec: FaultSpec) -> bool:
    """Return whether a node may be down when a cut begins whose links depend on that."""
    for (place, cut), (other_place, crash) in permutations(enumerate(spec.parts), 2):
        is_early = crash.name in EARLY_CRASHES
        if not (_does(cut, Cut) and (is_early or _does(crash, Crash, Leave))):
            continue
        if cut.parameters.get("", "cut") in ("cut", "leader-alone", "one-way"):
            continue  # these have no role but the leader's
        is_timed = {"at", "flap"} & {*cut.parameters, *crash.parameters}
        if other_place < place or is_early or is_timed or spec.pauses:
            return True
    return False


def _does(fault: Fault, *kinds: type) -> bool:
    return any(isinstance(action, kinds) for action in read_fault(str(fault)).actions)


def _restarts(fault: Fault) -> bool:
    has_end = not fault.parameters.keys().isdisjoint(("after", "every", "for"))
    return fault.name == "churn" or (has_end and _does(fault, Crash))


def _is_endless_strike(fault: Fault) -> bool:
    return fault.name == "strike" and "for" not in fault.parameters
