"""Arguments of `try`, and a search for the processes that it started."""

import psutil

from bench.services.infra.supervisor import TRIAL_VARIABLE
from tests import ROOT

PROGRAMS, RECIPES = ROOT / "tests" / "service_programs", ROOT / "bench" / "docs" / "recipes"
SIGNS = ("--leads", "became leader", "--stops", "lost leadership", "--for", "1s")
# `basic` without its longest fault
BRIEF_FAULTS = ("-f", "crash,pause,partition,shutdown,backend-restart,rolling-update")


def find_marked(text: str) -> list[psutil.Process]:
    """Processes of a trial that still run: its programs have a mark, and a text, in their environment."""
    found = []
    for process in psutil.process_iter():
        try:
            if TRIAL_VARIABLE in (given := process.environ()) and text in " ".join(given.values()):
                found.append(process)
        except psutil.Error:
            pass
    return found


KUBECONFIG = """
current-context: here
contexts: [{{name: here, context: {{cluster: here, user: me}}}}]
users: [{{name: me, user: {{token: secret}}}}]
clusters:
- name: here
  cluster:
    server: http://127.0.0.1:{}
"""
