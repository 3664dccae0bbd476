"""The catalogue: every election of the suite, by name."""

from importlib import import_module

from algorithms.model import Claims, Node

# One line for each algorithm, named after its file. The order decides colours and markers, so add
# new ones at the end.
_ENTRIES = (
    "complete.bully:Bully",
    "ring.ring:Ring",
    "complete.lamport:Lamport",
    "ring.chang_roberts:ChangRoberts",
    "complete.randomized:Randomized",
    "ring.lelann:LeLann",
    "ring.hirschberg_sinclair:HirschbergSinclair",
    "ring.franklin:Franklin",
    "ring.dolev_klawe_rodeh:DolevKlaweRodeh",
    "ring.peterson:Peterson",
    "ring.higham_przytycka:HighamPrzytycka",
    "ring.itai_rodeh:ItaiRodeh",
    "quorum.raft:Raft",
    "quorum.zookeeper_fle:ZooKeeperFLE",
    "quorum.paxos:Paxos",
    "quorum.viewstamped:Viewstamped",
    "omega.omega:Omega",
    "complete.afek_gafni:AfekGafni",
    "complete.invitation:GarciaMolina",
    "complete.sublinear:Sublinear",
    "graph.echo_extinction:EchoExtinction",
    "graph.flood_max:FloodMax",
)


def _load(entry: str) -> tuple[str, type[Node]]:
    """Return the name and the class of an entry."""
    module, _, name = entry.partition(":")
    node_class = getattr(import_module(f"algorithms.{module}"), name)
    if not hasattr(node_class, "claims"):
        node_class.claims = Claims()  # it has no theorem
    return module.rpartition(".")[2], node_class


ALGORITHMS: dict[str, type[Node]] = dict(map(_load, _ENTRIES))
