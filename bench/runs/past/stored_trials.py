"""Read from a run's rows and manifest what the corrections of the suite depend on."""

from collections.abc import Iterable, Mapping
from functools import cache
from typing import Any

from algorithms import ALGORITHMS
from bench.engines.base.clock import Clock
from bench.engines.base.grid_scenario import choose_seed
from bench.engines.base.interface import Settings
from bench.runs.code_version import list_stored_files
from bench.runs.past.old_network import may_differ
from bench.runs.plan.trial_numbering import Schedule
from bench.runs.storage.manifest import Manifest
from bench.trial.corrections import OldSetting, StoredTrial, find_unrepeatable
from bench.trial.execution_record import StopReason, TrialVerdict
from bench.trial.failure_detector import DIRECT, Detector
from bench.trial.network.topology import names_graph
from bench.trial.resolve import is_users_code
from bench.trial.row import Row, SystemTrial

# What `read_cells` needs, besides the fault
READ_COLUMNS = (
    *("schema", "trial", "algorithm", "parameters", "topology", "dead", "detector", "link_delay"),
    *("stop", "wall_s", "requests", "no_quorum", "leader_changes", "failover_s"),
    *("detector_messages", "n", "verdict", "within_model", "option_initiators"),
    *("overlay", "disconnected", "delta_s", "in_flight", "messages", "timeouts"),
    *("error", "log_lost", "seed", "option_clock", "spurious_elections", "version"),
)
# Before schema 9. The guards also counted messages to crashed nodes, so `in_flight` may be lower
OLD_GUARDS = {"in_flight": 10_000, "messages": 30_000, "timeouts": 100_000}
MIN_LONG_LAP_S = 1.0  # ten laps for each of two elections then take the shortest horizon


class TrialReader:
    """Turns the rows of one run into `StoredTrial`s.

    `others` are the runs that it is merged or compared with. They may record more about the same
    algorithms and networks than an older manifest does.
    """

    def __init__(self, manifest: Manifest, *others: Manifest) -> None:
        self.manifest = manifest
        self.others = others
        self.schedule = Schedule(manifest.settings or Settings(algorithms=(), nodes=()), {})
        self.own_heartbeats = {name for name, it in ALGORITHMS.items() if it.model.pulse}
        self.own_heartbeats.update(manifest.own_heartbeats, *(it.own_heartbeats for it in others))
        self.files_of = cache(lambda name: list_stored_files(name, (manifest, *others)))
        self.read_block = cache(self._read_block)

    def read_row(self, row: Row) -> StoredTrial:
        cells = {column: getattr(row, column, None) for column in READ_COLUMNS}
        return self.read_cells(cells, row.fault, isinstance(row, SystemTrial))

    def read_cells(self, cells: Mapping[Any, Any], fault: str, is_real: bool) -> StoredTrial:
        """Read a trial from its `READ_COLUMNS`, in which None stands for an empty cell."""
        block = self.schedule.cell_of(cells["trial"]).block if self.schedule.total else None
        old_settings, has_other_network = self.read_block(block)
        names_detector = cells["detector"] not in (Detector.PERFECT, "")
        # Older manifests do not list the algorithms that have heartbeats of their own
        has_own_heartbeats = bool(cells["detector_messages"]) and not names_detector
        has_own_heartbeats |= cells["algorithm"] in self.own_heartbeats
        is_on_graph = names_graph(cells["topology"]) and not is_real
        lap_s = cells["n"] * (cells["delta_s"] or 0)
        return StoredTrial(
            schema=cells["schema"],
            fault=fault,
            old_settings=old_settings,
            files=self.files_of(cells["algorithm"]),
            parameters=cells["parameters"],
            is_users_code=is_users_code(cells["algorithm"]),
            all_start=(cells["option_initiators"] or self._get_initiators(block)) == "all",
            n=cells["n"],
            link_delay=cells["link_delay"] or "",
            has_nodes=cells["wall_s"] is not None and not is_real,
            is_virtual=cells["option_clock"] == Clock.VIRTUAL,
            is_real=is_real,
            has_requests=cells["requests"] is not None,
            uses_postgres=(cells["version"] or "").startswith("postgresql"),
            has_detector=names_detector and not has_own_heartbeats,
            is_direct=DIRECT in (cells["detector"] or ""),
            has_own_heartbeats=has_own_heartbeats,
            has_dead=bool(cells["dead"]),
            is_on_graph=is_on_graph,
            uses_graph_links=is_on_graph and not cells["overlay"],
            is_disconnected=bool(cells["disconnected"]),
            has_long_laps=cells["topology"] != "complete" and lap_s > MIN_LONG_LAP_S,
            is_flooded=any((cells[column] or 0) >= least for column, least in OLD_GUARDS.items()),
            lacked_room=bool(cells["log_lost"]) or "does not fit" in (cells["error"] or ""),
            has_other_network=has_other_network,
            ran_out=cells["stop"] == StopReason.HORIZON,
            has_settled=cells["stop"] == StopReason.SETTLED,
            is_blamed=bool(cells["within_model"]) and cells["verdict"] != TrialVerdict.ELECTED,
            no_quorum=bool(cells["no_quorum"]),
            lacks_failover=bool(cells["leader_changes"]) and cells["failover_s"] is None,
            has_spurious_election=bool(cells["spurious_elections"]),
            has_searched_seed=block is not None and self._has_searched_seed(cells, block),
        )

    def _has_searched_seed(self, cells: Mapping[Any, Any], index: int) -> bool:
        """Return whether a trial has searched ids, and not the seed of its repetition."""
        _, grid, n, fault = self.schedule.blocks[index]
        if cells["algorithm"] not in self.manifest.searched.get(grid.ids, ()):
            return False
        rep = self.schedule.repetition_of(cells["trial"])
        return bool(cells["seed"] != choose_seed(grid, n, fault, rep))

    def _get_initiators(self, index: int | None) -> str:
        """Return the `--initiators` of a block, for rows that are older than that column."""
        return "all" if index is None else self.schedule.blocks[index].grid.initiators

    def _read_block(self, index: int | None) -> tuple[frozenset[OldSetting], bool]:
        """Return the old settings of a block, and whether its network would differ today."""
        if index is None:  # the manifest does not say what was run
            return frozenset(), False
        block = self.schedule.blocks[index]
        differs = block.grid.old_network and may_differ(block, self.manifest, self.others)
        return list_old_settings(block.grid), differs


def list_old_settings(grid: Settings) -> frozenset[OldSetting]:
    return frozenset(it for it in OldSetting if getattr(grid, it))


def describe_corrections(manifest: Manifest, rows: Iterable[Row]) -> list[str]:
    """Return one line for each fault or algorithm whose stored trials would run differently."""
    reader = TrialReader(manifest)
    reasons = {}
    for row in rows:
        if correction := find_unrepeatable(reader.read_row(row)):
            subject = row.algorithm if correction.file else row.fault
            reasons[subject] = correction.reason
    changed = "the suite's rules have changed since this run, so results may differ"
    return [f"{subject}: {changed}: {reason}" for subject, reason in reasons.items()]
