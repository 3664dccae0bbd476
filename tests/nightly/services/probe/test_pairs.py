"""Pairs of services, careful and careless, which differ in one line: `try` says what their ledgers say.

The careless one has what stands behind `# or:` in place of that line.
"""

import re
import sys
from pathlib import Path
from subprocess import CompletedProcess

import pytest

from tests import ROOT
from tests.helpers.commands import run_command
from tests.helpers.needs import need_system
from tests.helpers.try_commands import BRIEF_FAULTS
from tests.service_programs.pairs.ledger import find_overlap

PAIRS = ROOT / "tests" / "service_programs" / "pairs"
LINES = ("--leads", "became leader", "--stops", "stopped leading")
REDIS = ("--through", "REDIS_URL=redis")
NATS = ("--through", "NATS_URL=nats")
ETCD = ("--through", "ETCD_URL=etcd")
ZOOKEEPER = ("--through", "ZOOKEEPER_URL=zookeeper")
# what is installed if a program can use its service
NEEDS = {REDIS: "redis-lock", NATS: "nats-kv", ETCD: "etcd-lease", ZOOKEEPER: "zookeeper-election"}
ACTS = {"ACTS": "1"}  # the service sends a datagram for each
CANNOT_TELL = 3  # the exit code, which a busy machine may cause


def write_twin(text: str) -> str:
    """The careless twin of a careful service."""
    twin, count = re.subn(r"(?m)^( *)\S.*  # or: (.*)$", r"\1\2", text)
    assert count == 1
    return twin


@pytest.mark.parametrize("careful", [True, False], ids=["careful", "careless"])
@pytest.mark.parametrize(
    ("name", "through", "signs", "given"),
    [
        ("renews", REDIS, LINES, {}),
        ("releases", REDIS, LINES, {}),
        ("ends", REDIS, (), ACTS),
        ("thread", REDIS, (), ACTS),
        ("open", REDIS, (), ACTS),
        ("bucket", NATS, (), ACTS),
        ("answer", ETCD, (), ACTS),
        ("line", ZOOKEEPER, (), ACTS),
    ],
)
def test_try_finds_two_leaders_where_the_ledgers_have_two(
    name: str, through: tuple, signs: tuple, given: dict, careful: bool, tmp_path: Path
) -> None:
    need_system(NEEDS[through])
    text = (PAIRS / f"{name}.py").read_text()
    program, ledger = tmp_path / f"{name}.py", tmp_path / "ledger"
    program.write_text(text if careful else write_twin(text))
    ledger.mkdir()
    for _ in range(3):
        done = try_program(program, ledger, *through, *signs, **given)
        if done.returncode != CANNOT_TELL:
            break
    overlap = find_overlap(ledger)
    assert (overlap < 0.1) == careful, overlap
    assert done.returncode == (0 if careful else 1), f"{overlap} s by the ledgers\n{done.stdout}"


def try_program(program: Path, ledger: Path, *signs: str, **given: str) -> CompletedProcess[str]:
    """Try a service that writes a ledger."""
    environment = {"LEDGER": str(ledger), "PYTHONPATH": str(PAIRS), **given}
    faults = () if "-f" in signs else BRIEF_FAULTS
    words = ("election-bench", "try", *faults, *signs, "--", sys.executable, str(program))
    return run_command(*words, environment=environment, together=True)


def test_nobody_can_tell_whether_a_client_that_tries_again_works(tmp_path: Path) -> None:
    need_system("redis-lock")
    again = "retry=Retry(ConstantBackoff(0.1), 8), retry_on_error=[redis.TimeoutError, redis.ConnectionError]"
    text = (PAIRS / "renews.py").read_text().replace("socket_timeout=2.5, retry=None", f"socket_timeout=0.3, {again}")
    text = text.replace(
        "import redis\n", "import redis\nfrom redis.backoff import ConstantBackoff\nfrom redis.retry import Retry\n"
    )
    (tmp_path / "tries.py").write_text(text)
    (tmp_path / "ledger").mkdir()
    done = try_program(tmp_path / "tries.py", tmp_path / "ledger", *REDIS, *LINES, "-f", "crash,partition")
    assert find_overlap(tmp_path / "ledger") == 0
    assert done.returncode == CANNOT_TELL, done.stdout
    assert "ELECTION_BENCH_ACT" in done.stdout
