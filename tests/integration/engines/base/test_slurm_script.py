"""The manual's script for Slurm, on loopback: only the job itself can use its Dask cluster."""

import json
import os
import signal
import socket
import ssl
import subprocess
import sys
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from tests import ROOT
from tests.helpers.needs import need
from tests.helpers.run_rows import rows
from tests.helpers.sockets import list_listeners
from tests.helpers.waiting import wait_until

distributed = pytest.importorskip("distributed", reason="pip install 'election-bench[cluster]'")
SCRIPT = ROOT / "bench" / "docs" / "programs" / "slurm.sh"
STAND_INS = {
    # Starts one task, on this machine
    "srun": 'while [ "${1#-}" != "$1" ]; do shift; done; exec "$@"',
    "dask": 'exec python -m dask "$@" --host 127.0.0.1',
    # Makes the run short, and then keeps the job alive until its input ends
    "election-bench": 'python -m bench $(echo "$@" | sed "s/-t [0-9]*/-t 2/") --no-report -o run && touch done && cat',
}


@pytest.fixture
def job(tmp_path: Path) -> Iterator[subprocess.Popen[bytes]]:
    """The script, started in `tmp_path`."""
    need("bash", "openssl")
    for name, text in STAND_INS.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / name).chmod(0o755)
    path = os.pathsep.join((str(tmp_path), str(Path(sys.executable).parent), os.environ["PATH"]))
    environment = os.environ | {"PATH": path, "PYTHONPATH": str(ROOT), "TMPDIR": str(tmp_path)}
    streams = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen(["bash", SCRIPT], cwd=tmp_path, env=environment, start_new_session=True, **streams) as shell:
        yield shell
        with suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGKILL)


def greet(port: int, certificates: Path | None = None) -> bytes:
    """Return the first byte that Dask sends to a client over TLS; it is empty if the client is refused."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    if certificates:
        context.load_cert_chain(certificates / "cert.pem", certificates / "key.pem")
    with (
        suppress(ssl.SSLError, ConnectionError),
        context.wrap_socket(socket.create_connection(("127.0.0.1", port))) as connection,
    ):
        return connection.recv(1)
    return b""


def test_a_job_runs_on_a_cluster_that_needs_its_certificate(job: subprocess.Popen[bytes], tmp_path: Path) -> None:
    finished = tmp_path / "done"
    wait_until(lambda: job.poll() is not None or finished.exists(), "the run")
    assert len(rows(tmp_path / "run")) == 4

    # The stand-in for `dask` moves only Dask's own ports to loopback, not those of the status pages
    listeners = list_listeners(job.pid)
    assert {host for host, _ in listeners} == {"127.0.0.1"}
    (private,) = tmp_path.glob("dask-??????")
    assert private.stat().st_mode & 0o077 == 0
    address = json.loads((private / "scheduler.json").read_text())["address"]
    files = {"tls_ca_file": "cert.pem", "tls_client_cert": "cert.pem", "tls_client_key": "key.pem"}
    security = distributed.Security(**{key: str(private / name) for key, name in files.items()})
    with distributed.Client(address, security=security, timeout=300, set_as_default=False) as client:
        ((worker, entry),) = client.scheduler_info()["workers"].items()
    for it in (address, worker, entry["nanny"]):
        port = int(it.rpartition(":")[2])
        assert greet(port, private)
        assert not greet(port)

    job.communicate()  # returns once no process has its output open
    assert job.returncode == 0
    assert not private.exists()
