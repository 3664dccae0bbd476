"""What `run` says of a fault that can change nothing."""

import pytest

from bench import BadInputError
from bench.runs.settings import make_settings
from tests.helpers.commands import bench


def test_a_fault_that_can_change_nothing_is_refused_or_named(tmp_path):
    with pytest.raises(BadInputError, match="write:50ms: ring writes nothing to stable storage"):
        make_settings({"algorithms": "ring,omega", "nodes": 3, "faults": "write:50ms"}, "")
    assert make_settings({"algorithms": "ring,raft", "nodes": 3, "faults": "write:50ms"}, "")
    deaf = {"algorithms": "tests.helpers.nodes:Deaf", "nodes": 3}
    with pytest.raises(BadInputError, match="leader-crash: nodes of Deaf have no link to some that may crash"):
        make_settings({**deaf, "faults": "leader-crash"}, "")
    assert make_settings({**deaf, "faults": "none"}, "")
    words = ("run", "-a", "ring", "-n", "3", "-t", "2", "-e", "simulate", "--no-report", "-o")
    told = [bench(*words, str(tmp_path / loss), "-f", f"loss:{loss}").stderr for loss in ("0.00001", "0.3")]
    assert "loss:0.00001: loss affected no message in any trial" in told[0]
    assert "affected no message" not in told[1]
