"""ceph-mon: the monitors of Ceph, of which the one with the lowest rank leads, as in Bully."""

import json
import socket
import subprocess
from shlex import quote

from bench.services.model import Server, System, View

MAKE_KEYRING = ("ceph-authtool", "--create-keyring", "keyring", "--gen-key", "--name=mon.")
PATH_OPTIONS = "--mon-data=data --admin-socket=control --run-dir=. --conf=/dev/null"


class CephMon(System):
    """The others wait 10 s for the leader and 5 s for its vote; the lowest rank wins, and leads
    again when it is back.
    """

    name = "ceph-mon"
    needs_quorum = True
    decides = "10 s and 5 s, fixed"
    silence = 15.0
    programs = {"ceph-mon": "apt install ceph-mon  # 140 MB"}

    def prepare(self, server: Server) -> None:
        # Without a key, any client could have a monitor load a plugin
        if server.index == 0:
            subprocess.run(MAKE_KEYRING, cwd=server.folder, capture_output=True, check=True)

    def command(self, server: Server) -> list[str]:
        others = " ".join(f"--add s{it.index} {it.host}:{it.ports[0]}" for it in server.peers)
        monitor = f"ceph-mon --id=s{server.index} {PATH_OPTIONS}"
        cluster = "00000000-0000-0000-0000-000000000001"
        make_map = f"monmaptool --create --fsid {cluster} {others} map"
        keyring = quote(f"{server.peers[0].folder}/keyring")
        make = f"{make_map} && mkdir data && {monitor} --mkfs --monmap=map --keyring={keyring}"
        # The braces skip the setup when a monitor restarts with its data
        return ["sh", "-c", f"[ -d data ] || {{ {make}; }} && exec {monitor} --foreground"]

    def view(self, server: Server) -> View:
        with socket.socket(socket.AF_UNIX) as control:
            control.settimeout(1)
            control.connect(str(server.folder / "control"))
            control.sendall(b'{"prefix": "mon_status"}\0')
            answer = b"".join(iter(lambda: control.recv(1 << 16), b""))
        status = json.loads(answer[4:])  # skip the length prefix
        state = status["state"]
        return View(state == "leader", state in ("leader", "peon"), status["election_epoch"])
