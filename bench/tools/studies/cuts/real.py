"""Run the missing trials of real servers, and store a line for each.

A line holds who led when, and no outcome, so a new rule for outcomes needs no new trials.
"""

import os
import platform
import time
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from threading import Lock

import msgspec

from bench.services.harness.options_and_rows import compute_cut_outcome
from bench.services.harness.trial_worker import TrialResult
from bench.tools.studies.cuts.cases import Case
from bench.tools.studies.cuts.servers import run_servers
from bench.trial.execution_record import FiredFault, LeadershipInterval, StopReason
from bench.trial.row import DISTURBANCES
from tests import ROOT

STORED = ROOT / "results" / "studies" / "cuts" / "servers.jsonl"
RAW = ROOT / "build" / "cuts"
START_INTERVAL = 5.0  # s between two clusters, since starting JVMs takes all cores


class RealTrial(msgspec.Struct, kw_only=True):
    """What the study keeps of a trial; times are in ns."""

    case: Case
    version: str
    kernel: str
    cores: int | None
    load: float  # the average of the last minute, when the trial ended
    stop: StopReason
    error: str
    end: int
    fired: list[FiredFault]
    intervals: list[LeadershipInterval]

    @property
    def is_valid(self) -> bool:
        """Return whether the cut began and healed on an undisturbed machine, whatever its outcome."""
        return len(self.fired) == 2 and not self.error.startswith(DISTURBANCES)

    @property
    def outcome(self) -> str:
        """Return the column `cut_outcome`."""
        result = TrialResult(stop=self.stop, began=0, end=self.end, fired=self.fired, intervals=self.intervals)
        return str(compute_cut_outcome(result, self.case.scenario))

    @property
    def leaderless_after_heal(self) -> float | None:
        """Return the seconds from the end of the cut until a server led, or None if none did."""
        healed = self.fired[-1].time
        delays = [max(0, it.begin - healed) / 1e9 for it in self.intervals if it.end > healed]
        return min(delays, default=None)


def read_trials() -> list[RealTrial]:
    """Return all stored trials, including invalid ones."""
    if not STORED.exists():
        return []
    return msgspec.json.Decoder(RealTrial).decode_lines(STORED.read_bytes())


def run_case(case: Case) -> RealTrial:
    raw = RAW / case.name / time.strftime("%Y%m%d-%H%M%S")
    result = run_servers(case.scenario, case.control, raw)
    return RealTrial(
        case=case,
        version=result.version,
        kernel=platform.release().partition("-")[0],
        cores=os.cpu_count(),
        load=round(os.getloadavg()[0], 1),
        stop=result.stop,
        error=result.error,
        end=result.end,
        fired=result.fired,
        intervals=result.intervals,
    )


def list_missing(cases: Iterable[Case]) -> list[Case]:
    """Return the cases that have no valid trial."""
    done = {trial.case for trial in read_trials() if trial.is_valid}
    return [case for case in cases if case not in done]


def run_cases(cases: Iterable[Case], clusters: int) -> None:
    """Run so many `clusters` at once, and append their lines. No line is ever replaced."""
    STORED.parent.mkdir(parents=True, exist_ok=True)
    starting = Lock()

    def run_and_store(case: Case) -> None:
        with starting:
            time.sleep(START_INTERVAL)
        trial = run_case(case)
        with STORED.open("ab", buffering=0) as file:
            file.write(msgspec.json.encode(trial) + b"\n")
        print(f"{case.name}: {trial.outcome if trial.is_valid else 'invalid'} {trial.error}", flush=True)

    with ThreadPoolExecutor(clusters) as pool:
        list(pool.map(run_and_store, cases))
