"""Run an algorithm whose nodes have a property."""

import election_bench as eb

FITTEST, INFORMED, SURVIVOR, EMPTIER, CHANGING, ON_RING = (
    f"tests.helpers.fittest:{name}" for name in ("Fittest", "Informed", "Survivor", "Emptier", "Changing", "OnRing")
)
BASE = {
    "algorithms": f"{FITTEST},bully",
    "nodes": "3",
    "faults": "none",
    "trials": "1",
    "engine": "simulate",
    "ids": "ascending",
    "properties": "battery=20/90/50",
}


def run(folder, **options):
    return eb.run(**{"profile": "pipes"} | BASE | options, out=folder)
