"""A failover is marked if, and only if, the detector that probes all nodes shortens it by a timeout."""

import pytest

from bench import api
from bench.report.data.detection import mark_one_by_one
from bench.report.table.sheets import list_sheets

pytestmark = pytest.mark.costly


def simulate(folder, fault, detector):
    # On such slow links, Ring's election alone takes longer than a timeout
    timing = {"delta": "50ms", "latency": "30ms", "detector": detector}
    cells = {"algorithms": "ring,bully,raft", "nodes": 9, "faults": fault, "trials": 3}
    return api.run(engine="simulate", **cells, **timing, out=folder).textbook


@pytest.mark.parametrize(
    ("fault", "is_marked"),
    [
        ("partition:minority,for=2s,side=next", True),
        ("partition:minority,for=1s,side=spread", False),
        ("partition:leader-alone,for=1s", False),
        ("crash:random=7,within=5s", True),
        ("cascade:3", False),
    ],
)
def test_the_mark_is_where_its_advice_helps(tmp_path, fault, is_marked):
    plain = simulate(tmp_path / "plain", fault, "heartbeat")
    probing = simulate(tmp_path / "probing", fault, "heartbeat:probe=all")
    saved = plain.trials["failover_s"] - probing.trials["failover_s"]
    assert list(mark_one_by_one(plain)) == list(saved > 0.15)
    assert not mark_one_by_one(probing).any()

    (sheet,) = list_sheets(plain)
    note = "‖ Ring: adjacent nodes were detected one by one; use --detector heartbeat:probe=all"
    assert (note in sheet.list_caveats(sheet.sections)) == is_marked
