"""Write a user's project around a small algorithm, whose message count shows which code ran."""

import subprocess
from collections.abc import Callable, Mapping
from pathlib import Path

from bench.engines.simulate.run_trial import Simulate
from bench.trial.execution_record import Execution
from bench.trial.measure_row import make_row
from bench.trial.scenario import Scenario
from tests.helpers.needs import need

# The gap is for code that defines `copies()`: how often each node calls the others
CALLER = """from election_bench import Message, Model, Node
{}

class Call(Message, frozen=True):
    id: int


class Caller(Node):
    model = Model("complete", "asynchronous", "reliable", "none", knows=("n",))
    messages = (Call,)

    def init(self):
        self.heard = set()

    def on_start(self):
        if not self.heard:
            self.heard.add(self.id)
            for _ in range(copies()):
                self.broadcast(Call(self.id))

    def on_call(self, port, msg):
        self.on_start()
        self.heard.add(msg.id)
        if len(self.heard) == self.n:
            self.elect(max(self.heard))
"""


def write_files(folder: Path, files: Mapping[str, str]) -> None:
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)


def git(folder: Path, *words: str) -> str:
    need("git")
    command = ["git", "-c", "user.name=a", "-c", "user.email=a@example.org", "-c", "commit.gpgSign=false", *words]
    return subprocess.run(command, cwd=folder, check=True, capture_output=True, text=True).stdout.strip()


def commit(folder: Path, subject: str, files: Mapping[str, str]) -> str:
    """Write files, commit the whole directory, and return the commit."""
    write_files(folder, files)
    git(folder, "init", "-q")
    git(folder, "add", "-A")
    git(folder, "commit", "-qm", subject, "--allow-empty")
    return git(folder, "rev-parse", "HEAD")


def make_scenario(algorithm: str) -> Scenario:
    return Scenario(algorithm=algorithm, ids=(2, 1), seed=1, delta=1.0, horizon=60.0)


def count_calls(algorithm: str, run: Callable[[Scenario], Execution] | None = None) -> int | None:
    """Return the messages of an election between two nodes, by default a simulated one."""
    scenario = make_scenario(algorithm)
    execution = (run or Simulate().run)(scenario)
    return make_row(execution, scenario, "", 0, 0, "simulate")[0].messages
