"""Judges: what each engine says of an algorithm, and where they contradict each other."""

import io
import random
import re
import shlex
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from pathlib import Path
from typing import NamedTuple
from unittest.mock import patch

import msgspec

from bench.cli import cli
from bench.engines.base.node_factory import node_maker
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.simulate.recording import record
from bench.engines.simulate.run_trial import Simulate
from bench.errors import BadInputError
from bench.oracle.checked_simulation import CheckedSimulator
from bench.oracle.theorem_check import Runner, measure_trial
from bench.trace.narration import name_by_ids
from bench.trial.faults.parser import parse_joined
from bench.trial.judge_election import may_fail
from bench.trial.row import Trial
from bench.trial.scenario import Scenario, find_algorithm
from bench.verify import main as verify
from bench.verify.explorer.search import NONTERMINATION, UNDECIDED, UNSTABLE
from bench.verify.options import VerifyOptions
from bench.verify.replay_walk_shrink import Walk, WalkStep
from tests.tools.fuzz_engines.plain import ENDLESS, Deed, Found, Plain, TooLarge

ELECTIONS = 20  # simulated for each algorithm
MOST_MESSAGES = 2_000  # of a simulated election, which would otherwise have no end
MOST_STATES = 5_000  # of a search
FOREVER = (NONTERMINATION, UNDECIDED, UNSTABLE)  # what is wrong with executions that never end
MOST_WORLDS = 500  # of a plain search
ON_PROCESSES = 10  # one algorithm of so many is also tried on real processes, which takes longer
HOPS = ("", "10ms", "exp:5ms")  # how long they take in simulated elections; only the last may exceed delta


class Case(NamedTuple):
    """An algorithm in a small system, in which so much may go wrong."""

    algorithm: str
    n: int
    crashes: int = 0
    recoveries: int = 0


class Verdict(NamedTuple):
    """What `verify` says."""

    code: int
    says: str
    walk: Walk | None = None  # the execution that it shows

    @property
    def is_safe(self) -> bool:
        return self.code == 0

    @property
    def is_sure(self) -> bool:
        """Whether it is safe whatever the nodes draw; or else it says that some numbers were not tried."""
        return self.is_safe and "later random draws" not in " ".join(self.says.split())

    @property
    def command(self) -> str:
        """The command that shows the execution again."""
        _, _, rest = self.says.partition("again: ")
        command, _, _ = rest.partition("\n")
        return command


# -- verify --------------------------------------------------------------------------------------


@contextmanager
def without_drawings(walks: list[Walk]) -> Iterator[None]:
    """Keep executions instead of drawing them."""
    with (
        patch.object(verify, "make_counterexample_log", lambda walk, _: walks.append(walk)),
        patch.object(verify, "draw_counterexample", lambda *_: []),
    ):
        yield


def ask_verify(case: Case, initiators: str = "any") -> Verdict:
    """Search every execution of a case."""
    said: list[str] = []
    walks: list[Walk] = []
    question = VerifyOptions(
        algorithms=(case.algorithm,),
        nodes=(case.n,),
        crashes=case.crashes,
        recoveries=case.recoveries,
        initiators=initiators,
        limit=MOST_STATES,
        timelines=0,
    )
    with without_drawings(walks):
        code = verify.run_verify(question, said.append)
    return Verdict(code, "\n".join(said), walks[-1] if walks else None)


def type_command(command: str) -> tuple[int, str]:
    """The exit code of a command, and what it prints."""
    _, *words = shlex.split(command)
    output = io.StringIO()
    try:
        with redirect_stdout(output), redirect_stderr(output):
            cli.main(words, standalone_mode=False)
    except SystemExit as end:
        return int(end.code or 0), output.getvalue()
    except BadInputError as error:
        return 2, str(error)
    return 0, output.getvalue()


# -- simulated elections -------------------------------------------------------------------------


def draw_scenario(case: Case, rng: random.Random) -> Scenario:
    """An election that the model of an algorithm allows."""
    model = find_algorithm(case.algorithm).model
    ids = rng.sample(range(1, 4 * case.n), case.n)
    if rng.random() < 0.5:
        ids = rng.sample(range(1, case.n + 1), case.n)
    faults = []
    if case.crashes and model.spares(case.n):
        kind = rng.choice(find_algorithm(case.algorithm).messages).__name__
        faults += ["leader-crash", f"crash-at:{kind},nth={rng.randint(1, 2)},{rng.choice(('before', 'after'))}"]
    if case.recoveries and model.spares(case.n):
        faults.append("crash-recover:after=20ms")
    if model.channels == "lossy":
        faults += ["duplicate:0.2", "loss:0.1"]
    hops = HOPS if model.timing == "asynchronous" else HOPS[:2]
    return Scenario(
        algorithm=case.algorithm,
        ids=tuple(ids),
        seed=rng.randrange(1 << 30),
        delta=0.01,
        horizon=30,
        limit=MOST_MESSAGES,
        latency=rng.choice(hops),
        initiators=rng.choice(("all", "one")) if model.start == "any" else "all",
        faults=parse_joined(rng.choice(["none", *faults])),
    )


def run_election(scenario: Scenario, engine: Runner) -> Trial:
    """Run an election on an engine, mostly in simulation."""
    row, _ = measure_trial(engine.run(scenario), scenario, engine.name)
    return row


def find_failure(case: Case, seed: int) -> tuple[Scenario, Trial] | None:
    """A simulated election that breaks a promise, if one of some does."""
    rng = random.Random(seed)
    for _ in range(ELECTIONS):
        scenario = draw_scenario(case, rng)
        row = run_election(scenario, CheckedSimulator())
        if max(row.dropped, row.duplicated) > 1:
            continue  # `verify` tries one of each
        if row.is_broken and not may_fail(scenario.node_class, row.verdict):
            return scenario, row
    return None


def compare_traces(case: Case, seed: int) -> str:
    """How a recorded election differs from the same without a record, if it does."""
    scenario = draw_scenario(case, random.Random(seed))
    if run_election(scenario, CheckedSimulator()).stop in ("horizon", "error"):
        return ""
    row = run_election(scenario, Simulate())
    execution, _ = record(scenario)
    traced, _ = measure_trial(execution, scenario, "simulate")
    for name in ("verdict", "stop", "leader", "messages", "epochs", "received"):
        if getattr(traced, name) != getattr(row, name):
            return f"{name} is {getattr(row, name)}, and {getattr(traced, name)} if the election is recorded"
    return ""


# -- real processes ------------------------------------------------------------------------------


def run_on_processes(case: Case, seed: int) -> str:
    """How an election on real processes breaks a promise, if one does that says something of the algorithm."""
    scenario = draw_scenario(case, random.Random(seed))
    calm = msgspec.structs.replace(scenario, delta=0.1, horizon=5, latency="", faults=parse_joined("none"))
    with LauncherClient((case.algorithm,)) as processes:
        row = run_election(calm, processes)
    if not row.is_broken or may_fail(calm.node_class, row.verdict):
        return ""
    return f"an election on real processes ends with {row.verdict} {row.error} (ids {calm.ids})"


# -- the referee ---------------------------------------------------------------------------------


def make_plain(case: Case, ids: tuple[int, ...], losses: int = 0, copies: int = 0) -> Plain:
    """The referee of a case."""
    scenario = Scenario(algorithm=case.algorithm, ids=ids, seed=1, delta=1, horizon=1)
    # A node without others leads at once, whatever the algorithm does
    runs_once = not case.crashes and case.n > 1
    make = node_maker(scenario, steady=runs_once)
    return Plain(make, ids, find_algorithm(case.algorithm).model, case.crashes, losses, copies, case.recoveries)


def read_option(command: str, name: str) -> int:
    """The number that an option has in a command; 0 if it is not there."""
    found = re.search(rf"--{name} (\d+)", command)
    return int(found[1]) if found else 0


def read_ids(command: str) -> tuple[int, ...]:
    """The ids in a command."""
    _, _, rest = command.partition("--ids ")
    return tuple(map(int, rest.split()[0].split(",")))


def is_usual(case: Case, command: str) -> bool:
    """Whether a command searches just the case, and nothing else that the model allows."""
    ids = ",".join(map(str, range(1, case.n + 1)))
    others = ("losses", "duplicates", "early-timers", "epochs")
    same = f"--ids {ids} --crashes {case.crashes}" in command and read_option(command, "recoveries") == case.recoveries
    return same and not any(read_option(command, name) for name in others)


def name_deed(step: WalkStep) -> Deed:
    """A step of `verify` in the words of the referee."""
    first, *rest = step.events
    cause = {
        "receive": f"receive {first.text} from {first.peer}",
        "drop": f"drop {first.text} to {first.peer}",
        "timer": f"timer {first.text}",
        "suspect": f"suspect {first.peer}",
        "trust": f"trust {first.peer}",
    }.get(first.what, first.what)
    words = {"send": "send {0.text} to {0.peer}", "elect": "elect {0.leader}", "crash": "crash"}
    return Deed(first.node, cause, tuple(words[it.what].format(it) for it in rest if it.what in words))


# -- contradictions ------------------------------------------------------------------------------


def find_contradictions(case: Case, seed: int) -> Iterator[str]:
    """Where the engines contradict each other about an algorithm, each in a sentence."""
    if case.recoveries and find_algorithm(case.algorithm).model.start == "all":
        return  # a node that comes back would start late, which `verify` refuses
    verdict = ask_verify(case)
    failure = find_failure(case, seed)
    if verdict.is_sure and failure:
        scenario, row = failure
        # Then only one node acts on a crash, too, and `verify` must search just that
        if case.crashes and scenario.initiators == "one":
            verdict = ask_verify(case, "one")
        if verdict.is_safe:
            how = f"ids {scenario.ids}, seed {scenario.seed}, latency {scenario.latency!r}, {scenario.fault}"
            yield f"verify calls it safe, but a simulated election ends with {row.verdict} {row.error} ({how})"
    if verdict.walk:
        yield from doubt_replay(verdict, verdict.walk)
        yield from doubt_witness(case, verdict, verdict.walk)
        _, _, replayed = verdict.command.partition("--replay")
        draws_numbers = "=" in replayed
        if NONTERMINATION in verdict.says and draws_numbers and not failure:
            yield f"it draws numbers, and all of {ELECTIONS} simulated elections end; {verdict.command}"
    yield from compare_with_plain(case, verdict)
    if verdict.is_safe and seed % ON_PROCESSES == 0:
        broken = run_on_processes(case, seed)
        if broken:
            yield f"verify calls it safe, but {broken}"
    difference = compare_traces(case, seed)
    if difference:
        yield difference


def doubt_replay(verdict: Verdict, walk: Walk) -> Iterator[str]:
    """Whether the command that `verify` prints shows its witness again: the execution that is wrong."""
    with without_drawings([]):
        code, says = type_command(verdict.command)
    # What keeps it going is only said once
    fault, _, _ = walk.violation.partition(";")
    # Once a function has run some times, Python 3.11 may name the line before the one that raised
    fault, _, _ = fault.partition(", line ")
    if code != verdict.code or name_by_ids(fault, read_ids(verdict.command)) not in says:
        came = f"{walk.violation!r} becomes exit {code}, {says[:200]}"
        yield f"its own witness cannot be replayed: {came}; {verdict.command}"


def doubt_witness(case: Case, verdict: Verdict, walk: Walk) -> Iterator[str]:
    """Whether the witness can happen, and is wrong, by the rules of the referee."""
    if any(fault in walk.violation for fault in FOREVER):
        return  # the referee sees no loops
    names = ("crashes", "recoveries", "losses", "duplicates")
    crashes, recoveries, losses, copies = (read_option(verdict.command, name) for name in names)
    struck = case._replace(crashes=crashes, recoveries=recoveries)
    plain = make_plain(struck, read_ids(verdict.command), losses, copies)
    deeds = [name_deed(step) for step in walk.steps]
    if not can_follow(plain, deeds):
        return
    try:
        came = plain.follow(deeds)
    except TooLarge:
        return
    if not came.startswith("wrong"):
        yield f"no real execution is like its witness: {came or 'nothing is wrong at the end'}; {verdict.command}"


def can_follow(plain: Plain, deeds: list[Deed]) -> bool:
    """Whether the referee knows all that happens in an execution."""
    # A node replies to a message of a past election, and a search leaves that out
    if any("what belongs to a past election" in deed.cause for deed in deeds):
        return False
    # If timers are exact, the referee starts all at once, but a node may crash while it is late to start
    started = {deed.node for deed in deeds if deed.cause == "start"}
    crashed = {deed.node for deed in deeds if deed.cause == "crash"}
    return not plain.exact or crashed <= started


def compare_with_plain(case: Case, verdict: Verdict) -> Iterator[str]:
    """How the verdict differs from that of the referee, if the system is small enough for it."""
    try:
        found = make_plain(case, tuple(range(1, case.n + 1))).search(MOST_WORLDS)
    except TooLarge:
        return
    is_told = "heartbeats that are late" in " ".join(verdict.says.split())
    if verdict.is_safe and found.fault and not is_told:
        yield f"verify calls it safe, but a plain search finds: {found.fault}, after {write_way(found)}"
    if verdict.walk and is_usual(case, verdict.command):
        yield from compare_witnesses(case, verdict.command, verdict.walk, found)


def compare_witnesses(case: Case, command: str, walk: Walk, found: Found) -> Iterator[str]:
    """How the witness of `verify` differs from what the referee found: that is as short as possible."""
    # The referee only sees that no end can be reached, and not that an execution may never reach one
    if any(fault in walk.violation for fault in FOREVER):
        return
    if not found.fault:
        yield f"a plain search finds nothing wrong; {walk.violation}; {command}"
        return
    if found.fault == ENDLESS:
        return
    # Without late timers, `verify` lets them wait until all messages have arrived
    timing = find_algorithm(case.algorithm).model.timing
    if timing == "partially synchronous" and "--late-timers" not in command:
        return
    if len(found.way) < len(walk.steps):
        yield f"its witness has {len(walk.steps)} steps, and {len(found.way)} suffice: {write_way(found)}"


def write_way(found: Found) -> str:
    return "; ".join(f"{deed.node} {deed.cause}: {', '.join(deed.effects)}" for deed in found.way)


def write_case(case: Case) -> str:
    """The command that lets `verify` judge a case."""
    command = f"election-bench verify -a {Path(case.algorithm)} -n {case.n} --crashes {case.crashes} --timelines 0"
    if case.recoveries:
        command += f" --recoveries {case.recoveries}"
    return command
