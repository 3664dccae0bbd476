"""Write the tables of bench/docs/studies/cuts.md."""

import re
from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import dataclass, field
from statistics import median

from bench.tools.docs.formatting import format_table
from bench.tools.studies.cuts.cases import Control, choose_cuts, majority_holder
from bench.tools.studies.cuts.models import simulate
from bench.tools.studies.cuts.real import RealTrial, read_trials
from tests import ROOT

PAGE = ROOT / "bench" / "docs" / "studies" / "cuts.md"
SYSTEMS = {"etcd": "etcd", "zookeeper": "ZooKeeper"}
CONTROLS = {
    Control.NONE: "nothing",
    Control.DEFAULT_TICK: "the sample configuration's `tickTime` of 2 s, and a cut of 150 s",
    Control.BETTER_VOTE: "equal zxids, and f3 has a higher id than the leader",
    Control.SHORT_RTO: "TCP retransmits at least once a second",
}


@dataclass
class Cell:
    """The outcomes of one system and its model under one cut."""

    real: Counter[str] = field(default_factory=Counter)
    model: Counter[str] = field(default_factory=Counter)

    @property
    def agrees(self) -> bool:
        """Return whether neither has an outcome that the other lacks."""
        return self.real.keys() == self.model.keys()

    @property
    def texts(self) -> list[str]:
        return [format_outcomes(self.real), format_outcomes(self.model)]


Cells = dict[tuple[str, int, str], Cell]  # by system, nodes and cut


def format_outcomes(outcomes: Counter[str]) -> str:
    return ", ".join(f"{outcome} {count}" for outcome, count in sorted(outcomes.items()))


def compare(trials: Sequence[RealTrial]) -> Cells:
    """Simulate the cut of each real trial, and count the outcomes of both."""
    cells: Cells = defaultdict(Cell)
    for trial in trials:
        case = trial.case
        cell = cells[case.system, case.n, case.shape]
        cell.real[trial.outcome] += 1
        cell.model.update(simulate(case))
    return dict(cells)


def summary_table(cells: Cells, trials: Sequence[RealTrial]) -> str:
    rows = []
    for system in SYSTEMS:
        own = [cell for (name, _, _), cell in cells.items() if name == system]
        versions = {trial.version for trial in trials if trial.case.system == system}
        real = sum(cell.real.total() for cell in own)
        simulated = sum(cell.model.total() for cell in own)
        same = sum(cell.agrees for cell in own)
        disjoint = sum(not cell.real & cell.model for cell in own)
        rows.append(
            [", ".join(sorted(versions)), real, simulated, len(own), same, len(own) - same - disjoint, disjoint]
        )
    head = ["system", "real trials", "simulated", "cuts", "same outcomes", "some in common", "none in common"]
    return format_table(head, rows)


def disagreement_table(cells: Cells) -> str:
    rows = []
    for (system, n, cut), cell in sorted(cells.items()):
        if not cell.agrees:
            rows.append([SYSTEMS[system], n, f"`{cut}`", *cell.texts])
    return format_table(["system", "nodes", "links down", "real", "model"], rows)


def full_table(cells: Cells) -> str:
    rows = []
    for n, cut in choose_cuts():
        row = [n, f"`{cut}`", majority_holder(cut, n)]
        for system in SYSTEMS:
            cell = cells.get((system, n, cut), Cell())
            row += [text if cell.agrees else f"**{text}**" for text in cell.texts]
        rows.append(row)
    head = ["nodes", "links down", "linked to a majority", "etcd", "its model", "ZooKeeper", "its model"]
    return format_table(head, rows)


def control_table(trials: Sequence[RealTrial]) -> str:
    under_cut = [it for it in trials if (it.case.system, it.case.shape) == ("zookeeper", "howard-abraham-2")]
    rows = []
    for control, change in CONTROLS.items():
        own = [trial for trial in under_cut if trial.case.control == control]
        delays = [trial.leaderless_after_heal for trial in own]
        texts = ["until the trial ended" if delay is None else f"{delay:.0f} s" for delay in delays]
        rows.append([change, format_outcomes(Counter(trial.outcome for trial in own)), ", ".join(texts)])
    return format_table(["what differs", "during the cut", "leaderless after it healed"], rows)


def machine_table(trials: Sequence[RealTrial]) -> str:
    rows = []
    for machine in sorted({(trial.kernel, trial.cores) for trial in trials}):
        own = [trial for trial in trials if (trial.kernel, trial.cores) == machine]
        loads = [trial.load for trial in own]
        load = f"{median(loads):.0f} ({min(loads):.0f} to {max(loads):.0f})"
        rows.append([*machine, load, len(own), sum(not trial.is_valid for trial in own)])
    return format_table(["Linux", "cores", "load average: median (range)", "trials, with controls", "invalid"], rows)


def write_page() -> None:
    """Replace the page's tables in their order, and print the disagreements."""
    stored = read_trials()
    valid = [trial for trial in stored if trial.is_valid]
    cells = compare([trial for trial in valid if trial.case.control == Control.NONE])
    findings = [summary_table(cells, valid), disagreement_table(cells)]
    tables = iter([*findings, control_table(valid), full_table(cells), machine_table(stored)])
    text = PAGE.read_text(encoding="utf-8")
    PAGE.write_text(re.sub(r"(?m)(^\|.*\n)+", lambda _: f"{next(tables)}\n", text), encoding="utf-8")
    print(*findings, sep="\n\n")
