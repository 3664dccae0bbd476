"""Plants: changes planted in every algorithm, one at a time: regressions, which the gate must report, and others.

`make mutants` tries all of them; names of algorithms after `python -m tests.tools.mutants.plants` choose among them.
"""

import ast
import re
import sys
import time
from collections import Counter
from contextlib import contextmanager
from importlib import import_module
from pathlib import Path
from tempfile import TemporaryDirectory

import msgspec

import algorithms.reelection
from algorithms import ALGORITHMS
from bench._support.host.worker_pool import map_in_order
from bench.errors import BadInputError
from bench.regress import gate
from bench.regress.baseline import read_baseline
from bench.regress.case_lines import describe_case
from bench.regress.exact_checks import check_cases
from bench.regress.judge import judge_case
from bench.regress.sampled_gate import SampledGate, SampleJob
from bench.regress.stored_cases import read_cases
from bench.regress.worst_cases import WorstCaseJob, check_worst_cases
from tests import ROOT

SENDS = ("send", "broadcast", "pass_on", "_send_to_all")
REPAIR = "algorithms/reelection.py"
BASELINE = ROOT / "results" / "baseline.json"
ENOUGH = 0.94  # share of the regressions that must be reported


class Plant(msgspec.Struct, frozen=True):
    """A planted change: in which algorithm, what it does, where, and whether it is a regression (None: perhaps).

    `source` is the whole changed file, or the name of a class of `orders`.
    """

    algorithm: str
    change: str
    where: str
    source: str
    harmful: bool | None = True

    def __str__(self):
        return f"{self.algorithm}: {self.change}, {self.where}"


def path_of(algorithm):
    return Path(ALGORITHMS[algorithm].__module__.replace(".", "/") + ".py")


def replace_lines(source, node, text):
    """A source in which a statement is another."""
    lines = source.splitlines()
    indent = re.match(" *", lines[node.lineno - 1])[0]
    lines[node.lineno - 1 : node.end_lineno] = [indent + text]
    return "\n".join(lines) + "\n"


def find_statements(algorithm, path):
    """Every line that sends, twice and not at all; every time-out, halved and doubled."""
    source = (ROOT / path).read_text()
    for node in ast.walk(ast.parse(source)):
        match node:
            case ast.Expr(ast.Call(ast.Attribute(ast.Name("self"), way), words)) if way in SENDS:
                given = "".join(f"{ast.unparse(word)}, " for word in words)  # worked out once, whatever it changes
                where = f"{path.name}:{node.lineno}"
                twice = f"for given in 2 * [({given})]: self.{way}(*given)"
                yield Plant(algorithm, "sent twice", where, replace_lines(source, node, twice))
                yield Plant(algorithm, "not sent", where, replace_lines(source, node, "pass"))
            case ast.Expr(ast.Call(ast.Attribute(ast.Name("self"), "set_timer"), [name, delay])):
                where = f"{path.name}:{node.lineno}"
                for change, factor in (("time-out halved", 0.5), ("time-out doubled", 2)):
                    text = f"self.set_timer({ast.unparse(name)}, {factor} * ({ast.unparse(delay)}))"
                    yield Plant(algorithm, change, where, replace_lines(source, node, text), None)


BY_HAND = (  # what a gate of single trials missed: old and new text
    (
        "invitation",
        "groups do not merge after a partition",
        "        if self.coordinates:\n            self.ask(port)",
        "        pass",
    ),
    (
        "hirschberg_sinclair",
        "quadratic above 64 nodes",
        "elif msg.id > self.id or",
        "elif msg.id > self.id or msg.phase > 5 or",
    ),
    (
        "bully",
        "Coordinator twice above 32 neighbours",
        '            if port < self.id or self.coordinator == "all":\n',
        '            if port < self.id or self.coordinator == "all":\n'
        "                if self.n > 33:\n                    self.send(port, Coordinator(self.epoch, self.id))\n",
    ),
    (
        "bully",
        "Ok twice at n = 7",
        "self.send(port, Ok(msg.epoch))",
        "[self.send(port, Ok(msg.epoch)) for _ in range(1 + (self.n == 7))]",
    ),
    ("omega", "the period is halved", "number(1, 0.1,", "number(0.5, 0.1,"),
    (
        "omega",
        "Alive twice above 8 neighbours",
        "self.broadcast(Alive())",
        "[self.broadcast(Alive()) for _ in range(1 + (len(self.ports) > 8))]",
    ),
    (
        "raft",
        "answers twice with check_quorum",
        "self.send(port, Vote(self.epoch, granted))",
        "[self.send(port, Vote(self.epoch, granted)) for _ in range(1 + self.check_quorum)]",
    ),
    (
        "raft",
        "Appended twice with pre_vote",
        "self.send(port, Appended(self.epoch))",
        "[self.send(port, Appended(self.epoch)) for _ in range(1 + self.pre_vote)]",
    ),
    (
        "lamport",
        "Ack twice once clocks are random",
        "self.send(port, Ack())",
        "[self.send(port, Ack()) for _ in range(1 + (msg.stamp > 1))]",
    ),
    (
        "bully",
        "the leader announces itself again at every trusted node",
        "self.send(port, Coordinator(self.epoch, self.id))\n        elif",
        "self.win()\n        elif",
    ),
)
HEAVY = (  # Chang and Roberts, with a token that holds all ids that it met
    ("    id: Id\n\n\nclass Leader", "    id: Id\n    met: tuple[Id, ...] = ()\n\n\nclass Leader"),
    ("self.send(NEXT, msg)\n        elif", "self.send(NEXT, Election(msg.id, (*msg.met, self.id)))\n        elif"),
)


def find_plants():
    """All planted changes."""
    for algorithm in ALGORITHMS:
        path = path_of(algorithm)
        yield from find_statements(algorithm, path)
        ways = ["Reversed", "Later"] + ["Redrawn"] * ("self.rng" in (ROOT / path).read_text())
        for way in ways:
            yield Plant(algorithm, way.lower(), path.name, f"{way}_{algorithm}", harmful=False)
    for algorithm, change, old, new in BY_HAND:
        source = (ROOT / path_of(algorithm)).read_text()
        assert source.count(old) == 1, (change, source.count(old))
        yield Plant(algorithm, change, path_of(algorithm).name, source.replace(old, new))
    source = (ROOT / path_of("chang_roberts")).read_text()
    for old, new in HEAVY:
        assert source.count(old) == 1, old
        source = source.replace(old, new)
    yield Plant("chang_roberts", "a token holds all ids that it met", "chang_roberts.py", source)
    yield from find_statements("chang_roberts", Path(REPAIR))  # or any other that survives crashes by it


@contextmanager
def planted(plant, folder):
    """The name of the changed algorithm."""
    if not plant.source.endswith("\n"):
        yield f"tests.tools.mutants.orders:{plant.source}"
    elif plant.where.startswith("reelection.py"):
        module = algorithms.reelection
        names = {**vars(module)}
        (changed,) = (
            it for it in ast.parse(plant.source).body if isinstance(it, ast.ClassDef) and it.name == "Reelection"
        )
        exec(compile(ast.Module([changed], []), REPAIR, "exec"), names)
        own = {name: it for name, it in vars(module.Reelection).items() if callable(it) and name != "__init__"}
        try:
            for name in own:
                setattr(module.Reelection, name, vars(names["Reelection"])[name])
            yield plant.algorithm
        finally:
            for name, it in own.items():
                setattr(module.Reelection, name, it)
    else:
        file = Path(folder, plant.where.partition(":")[0])
        file.write_text(plant.source)
        yield f"{file}:{ALGORITHMS[plant.algorithm].__name__}"


def try_plant(plant):
    """What the gate says of a planted change; nothing if it passes. Real processes would only repeat it."""
    try:
        return judge(plant)
    except BadInputError as error:  # an algorithm that never returns ends the gate
        return str(error)


def judge(plant):
    # In this process, because others would not have the change
    with TemporaryDirectory() as folder, planted(plant, folder) as name:
        stored = read_cases(name, plant.algorithm, read_baseline(BASELINE).entries)
        for result, _ in gate.compare_cases(check_cases(name), stored):
            if result.fails:
                return describe_case(result)
        sampled = SampledGate(stored)
        jobs = sorted(sampled.jobs, key=lambda job: job.rank)
        for result in gate.judge_samples({name: sampled}, jobs, map(SampleJob.run, jobs)):
            if result.fails:
                return describe_case(result)
        worst = WorstCaseJob(name, stored.worst, search=False)
        for result in map(judge_case, check_worst_cases(worst)):
            if result.fails:
                return describe_case(result)
    return ""


def main():
    """Try all changes, or those of the algorithms named on the command line.

    Exit 1 if the gate reports a harmless one, or misses more than a few regressions: some messages only repeat what another
    would say later, and nothing that was tried ends worse without them.
    """
    plants = [plant for plant in find_plants() if not sys.argv[1:] or plant.algorithm in sys.argv[1:]]
    began, planted, reported, wrong = time.monotonic(), Counter(), Counter(), []
    for plant, said in zip(plants, map_in_order(try_plant, plants, max_batch_size=1), strict=True):
        print(f"{plant}\n    {said or 'passes'}", flush=True)
        planted[plant.harmful] += 1
        reported[plant.harmful] += bool(said)
        wrong += [plant] * (plant.harmful not in (None, bool(said)))
    for harmful, what in ((True, "regressions"), (False, "harmless changes"), (None, "changed time-outs")):
        print(f"{reported[harmful]} of {planted[harmful]} {what} reported")
    print(f"{time.monotonic() - began:.0f} s", *(f"wrong about {plant}" for plant in wrong), sep="\n")
    sys.exit(bool(reported[False]) or reported[True] < ENOUGH * planted[True])


if __name__ == "__main__":
    import_module("tests.tools.mutants.plants").main()  # workers know its functions by this name alone
