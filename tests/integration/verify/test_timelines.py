"""`verify` searches timelines of faults, shrinks the first that fails, and prints the command that repeats it."""

import json
import re
import shlex
from collections import Counter
from pathlib import Path

import pytest
from election_bench import Model, Node
from msgspec.structs import replace

import bench.api as api
from algorithms import ALGORITHMS
from bench.engines.simulate.engine import SimulateEngine
from bench.engines.simulate.recording import record
from bench.engines.simulate.run_trial import Simulate
from bench.oracle.checked_simulation import replay_command
from bench.oracle.theorem_check import measure_trial
from bench.runs.run_warnings import explain_horizon
from bench.trace.diagram_layout import make_diagram_data
from bench.trial.fault_log import count_most_down
from bench.trial.faults.parser import parse_joined
from bench.trial.loader.infer_class_name import add_class_name
from bench.verify.explorer.search import explore
from bench.verify.main import verify_size
from bench.verify.options import VerifyOptions, make_system
from bench.verify.timeline_options import choose_count, make_search
from bench.verify.timelines.shrink import LATE_STARTS, Shrinker, shrink, substitute
from bench.verify.timelines.timeline import CUTS, TAKES_DOWN, Kind, TimedFault
from bench.verify.timelines.trial import Outcome, TimelineTrial, simulate
from bench.verify.timelines.wording import describe_failure, describe_timeline
from tests import ROOT
from tests.helpers.commands import bench
from tests.helpers.external_programs import make_program
from tests.helpers.nightly import parametrize

ELECTORS = "tests.faulty_algorithms.elector"
DEADLOCKS = f"{ELECTORS}:ResignsWithoutTimer"
KNOWN_BUGS = ROOT / "tests/faulty_algorithms/known_bugs"
STP = str(ROOT / "tests/literature/stp.py")
VRRP = str(ROOT / "tests/literature/vrrp.py")
EXAMPLES = [str(ROOT / "bench/docs/programs" / name) for name in ("vote.py", "majority_lease.py")]
FAULT_TOLERANT = [name for name, it in ALGORITHMS.items() if it.model.failures != "none"]
EVERY_KIND = set(Kind) - {Kind.NONE}


def search_of(algorithm, seed=1, **typed):
    algorithm = add_class_name(algorithm)
    given = {"algorithms": (algorithm,), "nodes": (3,), "seed": seed} | typed
    options = VerifyOptions(**given, typed=frozenset(typed))
    return make_search(options, algorithm, tuple(range(1, options.nodes[0] + 1)))


def draw(algorithm, count=400, **typed):
    return list(map(search_of(algorithm, **typed).draw, range(count)))


def list_kinds(trials):
    return {fault.kind for trial in trials for fault in trial.timeline}


def make_row(scenario):
    return measure_trial(Simulate().run(scenario), scenario, "simulate")[0]


def find(algorithm):
    """Return the first timeline that fails, shrunk."""
    search = search_of(algorithm)
    return shrink(search, next(it for it in map(search.draw, range(5000)) if it.judge().is_failure))


def verify(algorithm, *words, code=0):
    done = bench("verify", "-a", algorithm, *words, "--json", code=code)
    (system,) = json.loads(done.stdout)["systems"]
    return system, done.stderr.splitlines()


def split_run(command):
    words = shlex.split(command)
    return words[words.index("run") :]


# -- the generator ---------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("algorithm", "typed", "kinds"),
    [
        ("raft", {}, EVERY_KIND),
        ("bully", {}, {*TAKES_DOWN}),
        ("invitation", {}, EVERY_KIND - {*CUTS, Kind.LOSS, Kind.DUPLICATION}),
        ("raft", {"crashes": 0}, EVERY_KIND - {*TAKES_DOWN}),
        ("raft", {"nodes": (2,)}, EVERY_KIND - {Kind.CRASH}),
        ("raft", {"recoveries": 0, "duplicates": 0}, EVERY_KIND - {Kind.RESTART, Kind.DUPLICATION}),
        ("raft", {"losses": 0}, EVERY_KIND - {*CUTS, Kind.LOSS}),
        ("raft", {"losses": 0, "isolations": 1}, EVERY_KIND - {Kind.LOSS}),
    ],
)
def test_the_model_and_typed_options_decide_the_faults(algorithm, typed, kinds):
    assert list_kinds(draw(algorithm, **typed)) == set(search_of(algorithm, **typed).kinds) == kinds


def test_only_a_typed_number_of_crashes_is_a_limit():
    def count_most(trials):
        return max(sum(len(it.targets) for it in trial.timeline if it.kind in TAKES_DOWN) for trial in trials)

    assert count_most(draw("raft", crashes=1)) == 1 < count_most(draw("raft"))


@pytest.mark.nightly
@pytest.mark.parametrize(
    ("algorithm", "typed", "down"),
    [
        ("raft", {}, {3: 3, 4: 4, 5: 5}),
        (EXAMPLES[1], {}, {3: 3, 4: 4, 5: 5}),
        ("raft", {"recoveries": 0}, {3: 1, 4: 1, 5: 2}),
        (f"{KNOWN_BUGS}/lease.py:Correct", {}, {3: 1, 4: 1, 5: 2}),
    ],
    ids=["saves", "lease", "no restarts", "neither"],
)
def test_a_majority_is_down_only_if_it_restarts_with_its_promises(algorithm, typed, down):
    most = Counter()
    for trial in draw(algorithm, **typed):
        row = make_row(trial.make_scenario())
        assert not row.no_quorum
        most[row.n] = max(most[row.n], count_most_down(row.fault_log))
    assert most == down


@pytest.mark.nightly
def test_a_leader_must_follow_a_restart_of_all_nodes():
    algorithm = "tests.faulty_algorithms.restart_bugs:WaitsForAPeer"
    search = search_of(algorithm)
    rows = (make_row(trial.make_scenario()) for trial in draw(algorithm))
    outcomes = [search.judge(number) for number, row in enumerate(rows) if count_most_down(row.fault_log) == row.n]
    assert any(outcome.is_failure for outcome in outcomes)
    assert Outcome.OUTSIDE_MODEL not in outcomes


@parametrize("bug", ["WaitsOnePeriod"], nightly=["GrantsAfterRestart"])
def test_a_quick_restart_meets_a_partial_cut(bug):
    search = search_of(f"tests.faulty_algorithms.restart_bugs:{bug}")
    assert Outcome.UNSAFE in map(search.judge, range(1000))


def test_a_class_without_on_recover_restarts_only_on_request(tmp_path):
    path = tmp_path / "stops.py"
    path.write_text(Path(EXAMPLES[0]).read_text().replace("on_recover", "unused"))
    assert Kind.RESTART not in search_of(str(path)).kinds
    assert Kind.RESTART in search_of(str(path), recoveries=1).kinds


@pytest.mark.parametrize(("typed", "sizes"), [({}, [3, 4, 5]), ({"nodes": (4,)}, [4]), ({"ids": "1,2,3"}, [3])])
def test_sizes_vary_unless_they_are_given(typed, sizes):
    assert sorted({it.cluster.n for it in draw("raft", **typed)}) == sizes


def test_no_suspicion_is_kept_from_a_node():
    assert {it.cluster.initiators for it in draw("paxos", 20, initiators="one")} == {"all"}


def test_graphs_vary_unless_one_is_given():
    assert len({it.cluster.topology for it in draw(STP)}) > 10
    assert {(it.cluster.n, it.cluster.topology) for it in draw(STP, topology="0-1/1-2")} == {(3, "0-1/1-2")}


@pytest.mark.parametrize(("algorithm", "name"), [("omega", "timeout"), ("zookeeper_fle", "finalize_wait")])
def test_times_scale_with_the_timeouts(algorithm, name):
    def measure_longest(value):
        trials = draw(algorithm, parameters={algorithm: {name: value}})
        return max(fault.length or 0 for trial in trials for fault in trial.timeline)

    assert measure_longest("80") == pytest.approx(4 * measure_longest("20"), rel=0.1)


class NeverTrustsAgain(Node):
    """Follows the highest node that it does not suspect, but has no `on_trust`."""

    model = Model(
        "complete", "partially synchronous", "reliable", "crash", knows=("neighbours",), safety="eventual", start="all"
    )
    messages = ()

    def on_start(self):
        self.elect(max({self.id, *self.ports} - set(self.suspected)))

    def on_suspect(self, port):
        self.on_start()


def test_nodes_that_start_together_are_falsely_suspected_too():
    algorithm = f"{__name__}:NeverTrustsAgain"
    assert Kind.PAUSE in search_of(algorithm).kinds
    assert find(algorithm).judge() == Outcome.STUCK


def test_every_detector_gets_crashes_without_a_restart():
    trials = draw("paxos")
    assert len({it.cluster.detector for it in trials if Kind.CRASH in list_kinds([it])}) == 4


# -- the verdict on a timeline ---------------------------------------------------------------------------------------


@parametrize("algorithm", [f"{KNOWN_BUGS}/raft.py:QuorumOfConnectedPeers"], nightly=["bully", STP, DEADLOCKS])
def test_a_timeline_fails_where_run_does(algorithm):
    outcomes = set()
    for trial in draw(algorithm, 200) + ([find(algorithm)] if algorithm == DEADLOCKS else []):
        scenario = trial.make_scenario()
        assert parse_joined(scenario.fault) == scenario.faults
        outcome = simulate(scenario)
        row = make_row(scenario)
        assert (outcome.is_failure, outcome != Outcome.OUTSIDE_MODEL) == (row.is_broken, row.within_model)
        outcomes.add(outcome)
    assert len(outcomes) > 1


@parametrize("algorithm", ["raft"], nightly=["paxos"])
def test_the_shortcut_for_healthy_links_changes_no_row(algorithm):
    for trial in draw(algorithm, 80):
        scenario = replace(trial.make_scenario(), latency="")
        execution, _ = record(scenario)  # which takes no shortcut
        assert measure_trial(execution, scenario, "simulate")[0] == make_row(scenario)


def test_a_finding_survives_the_timing_of_real_processes():
    search = search_of(DEADLOCKS)
    shrinker = Shrinker(search, Outcome.STUCK)
    # The cut heals just before the second leader resigns
    faults = (TimedFault(Kind.ISOLATION, ("leader",), 0, 4000), TimedFault(Kind.CRASH, ("1",), 3000))
    edge = TimelineTrial(search.smallest, faults, 1284, max(search.timeouts))
    assert shrinker.count_repeats(edge) < shrinker.count_repeats(shrink(search, edge)) == len(LATE_STARTS)


@pytest.mark.nightly
def test_a_slow_recovery_is_no_deadlock():
    stuck = find(DEADLOCKS)
    slow = stuck._replace(cluster=replace(stuck.cluster, algorithm=f"{ELECTORS}:RestsAfterResigning"))
    assert simulate(slow.make_scenario()) == Outcome.ENDLESS
    assert (stuck.judge(), slow.judge()) == (Outcome.STUCK, Outcome.PASSED)


@pytest.mark.nightly
def test_a_flood_of_duplicates_is_a_limit_and_no_failure():
    system, _ = verify(f"{ELECTORS}:PassesNewsOn", "--replay", "0!", "--timelines", "30")
    (flooded,) = re.findall(r"(\d+) more timelines? in which duplicates multiplied", str(system["limits"]))
    assert system["timelines"] == 30 - int(flooded)


@pytest.mark.nightly
def test_run_advises_no_more_time_to_nodes_that_never_agree():
    scenario = find(f"{KNOWN_BUGS}/lease.py:LeadsAfterLosingTheLease").make_scenario()
    assert "nodes do not agree on a leader, even in" in explain_horizon(make_row(scenario), scenario)


@parametrize("seed", [3], nightly=range(1, 11))
@parametrize("bug", ["ForgetsVote"], nightly=["FollowsStaleLeader", "ResignsWithoutTimer"])
def test_the_search_finds_a_bug_and_every_fault_that_remains_is_needed(bug, seed):
    search = search_of(f"{ELECTORS}:{bug}", seed)
    _, failed = search.run(5000)
    small = shrink(search, failed)
    assert small.judge() == failed.judge()
    assert search.allows(small)
    for place in range(len(small.timeline)):
        assert small._replace(timeline=substitute(small.timeline, place)).judge() != failed.judge()


@pytest.mark.nightly
def test_duplicates_meet_the_election_that_other_faults_cause():
    trial = find(f"{ELECTORS}:CountsVotesTwice")
    assert (trial.judge(), Kind.DUPLICATION in list_kinds([trial])) == (Outcome.UNSAFE, True)


@parametrize("count", [20], nightly=[5000])
@pytest.mark.parametrize("algorithm", [*FAULT_TOLERANT, *EXAMPLES, VRRP], ids=lambda name: Path(name).stem)
def test_a_correct_algorithm_passes(algorithm, count):
    outcomes = Counter(map(search_of(algorithm).judge, range(count)))
    assert not any(outcome.is_failure for outcome in outcomes)
    assert outcomes[Outcome.PASSED] > 0.85 * count


@pytest.mark.nightly
def test_the_result_depends_on_the_seed_and_not_on_the_cores(monkeypatch):
    found = []
    for seed, cores in [(3, 1), (3, 3), (9, 3)]:
        monkeypatch.setattr("bench._support.host.worker_pool.count_cores", lambda cores=cores: cores)
        found.append(search_of(DEADLOCKS, seed).run(5000))
    assert found[0] == found[1] != found[2]


@pytest.mark.parametrize(("bug", "kinds"), [("FailsAmongFive", set()), ("FailsInOldAge", {Kind.NONE})])
def test_a_timeline_shrinks_to_no_fault(bug, kinds):
    trial = find(f"{ELECTORS}:{bug}")
    assert (list_kinds([trial]), trial.judge()) == (kinds, Outcome.RAISES)


# -- the output ------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("fault", "words"),
    [
        (TimedFault(Kind.ISOLATION, ("leader",), 0, 2000), "at 0 ms, the leader (node 7) is isolated for 2 s"),
        (TimedFault(Kind.CRASH, ("0",), 500), "at 500 ms, a follower (node 9) crashes"),
        (TimedFault(Kind.RESTART, ("1",), 0, 5), "at 0 ms, the leader (node 7) crashes, and restarts 5 ms later"),
        (TimedFault(Kind.LOSS, amount=5), "throughout, 5% of all messages are lost"),
        (
            TimedFault(Kind.ONE_WAY, ("all-to-leader",), 1500, 10),
            "at 1.5 s, messages from all others to the leader (node 7) are dropped for 10 ms",
        ),
    ],
)
def test_a_fault_names_its_nodes_by_id_and_role(fault, words):
    trial = TimelineTrial(replace(search_of("omega").smallest, ids=(9, 7, 8)), (fault,), 1, 4)
    assert describe_timeline(trial, Simulate().run(trial.make_scenario())) == [words]


@parametrize("algorithm", ["paxos"], nightly=[STP, VRRP], ids=lambda name: Path(name).stem)
def test_the_command_runs_the_same_trial(algorithm, tmp_path):
    scenarios = [trial.make_scenario() for trial in draw(algorithm, 20)]
    valid = [it for it in scenarios if not make_row(it).invalid_reason]
    for number, scenario in enumerate(valid[:2]):
        out = tmp_path / str(number)
        bench(*split_run(replay_command(scenario, "simulate")), "--no-report", "-o", str(out))
        (again,) = api.read(out).trials.itertuples()
        row = make_row(scenario)
        assert (again.fault_log, again.sent, again.within_model) == (row.fault_log, row.sent, row.within_model)


@pytest.fixture(scope="module")
def deadlock(tmp_path_factory):
    out = tmp_path_factory.mktemp("deadlock")
    return *verify(DEADLOCKS, "--ids", "1,2,3", "-o", str(out), code=1), out


def test_a_finding_is_told_drawn_and_repeated(deadlock, tmp_path):
    system, lines, out = deadlock
    isolation, crash = system["timeline"]["steps"]
    assert ("is isolated" in isolation, crash.endswith("crashes")) == (True, True)
    assert all(fault.values["at"] % 0.5 == 0 for fault in parse_joined(system["timeline"]["faults"]))
    assert lines[-1].startswith("FAIL: deadlock")
    assert f"{system['states']:,} states" in lines[-1]
    assert not any("safe" in line for line in lines)
    assert {path.suffix for path in out.iterdir()} == {".txt", ".svg", ".html"}
    assert "deadlock" in bench(*split_run(system["replay"]), "--no-report", "-o", str(tmp_path / "run"), code=1).stderr


@pytest.mark.nightly
@pytest.mark.timing(reason="real processes must elect the same leaders as the simulation")
def test_a_finding_repeats_on_real_processes(deadlock, tmp_path):
    system, _, _ = deadlock
    words = split_run(system["replay"].replace("-e simulate", "-e processes"))
    assert "deadlock" in bench(*words, "--no-report", "-o", str(tmp_path / "run"), code=1).stderr


@pytest.mark.nightly
def test_the_last_line_is_short_and_the_limits_stand_above_it():
    system, lines = verify("raft", "-n", "2", "--timelines", "20")
    assert lines[-1] == f"PASS: no violation in all {system['states']:,} states of 2 nodes, nor in 20 timelines"
    assert system["limits"]
    assert lines[-1 - len(system["limits"]) : -1] == [f"limit: {it}" for it in system["limits"]]


def test_an_inconclusive_search_counts_its_timelines_too():
    system, lines = verify("omega", "--limit", "10", "--timelines", "20", code=3)
    assert lines[-1].endswith(f"(no violation in {system['states']} states and 20 timelines)")


@parametrize(
    ("words", "count"),
    [
        ("omega --hunt 1", 0),
        ("omega --replay 0!", 0),
        ("omega --replay 0! --timelines 7", 7),
        ("omega -n 2 --timelines 0", 0),
        ("ring -n 2 --timelines 7", 0),
        ("bully -n 2 --crashes 0", 0),
    ],
    nightly=[("omega --hunt 1 --timelines 7", 7)],
)
def test_when_timelines_are_searched(words, count):
    system, _ = verify(*words.split())
    assert system["timelines"] == count


def test_too_many_timelines_are_refused():
    assert "are too many" in bench("verify", "-a", "bully", "--timelines", "1000000000", code=2).stderr


@pytest.mark.nightly
def test_timelines_end_a_long_search(monkeypatch, tmp_path):
    monkeypatch.setattr("bench.verify.timeline_step.LONG_SEARCH", 1)
    monkeypatch.setattr("bench.verify.model_check.search_variations", lambda *_: pytest.fail("the search went on"))
    algorithm = f"{ELECTORS}:FailsAmongFive"
    options = VerifyOptions(algorithms=(algorithm,), nodes=(3,), timelines=50, out=tmp_path)
    assert verify_size(options, algorithm, 3, print).timeline["n"] == 5


@pytest.mark.nightly
def test_all_ids_limit_no_size():
    _, lines = verify("omega", "--ids", "all", "--hunt", "1", "--timelines", "5")
    assert any(line.startswith("omega  n=3,4,5: no violation in 5") for line in lines)


@pytest.mark.nightly
def test_a_timer_that_outlasts_the_faults_is_a_limit():
    words = ("--param", "zookeeper_fle.finalize_wait=150", "--hunt", "1", "--timelines", "1")
    system, _ = verify("zookeeper_fle", *words)
    assert any("a timer of 150 delta" in limit for limit in system["limits"])


def test_an_exception_names_its_node_by_id(tmp_path):
    words = ("--replay", "0!", "--timelines", "50", "-o", str(tmp_path))
    system, _ = verify(f"{ELECTORS}:FailsAmongFive", *words, code=1)
    assert (system["timeline"]["faults"], system["timeline"]["steps"]) == ("none", ["no fault is needed"])
    assert re.search(r"node \d raised AssertionError", system["timeline"]["violation"])
    assert re.match(r"node \d raised AssertionError", system["reason"])
    assert system["n"] == 5  # although the main search had three nodes


@pytest.mark.nightly
def test_the_diagram_ends_a_leadership_at_the_deadlock():
    scenario = find(DEADLOCKS).make_scenario()
    _, log = SimulateEngine().describe(scenario, *record(scenario))
    last = max(place for place, event in enumerate(log.events) if event.what == "elect")
    del log.events[last + 1 :]  # so that the leader steps down in the last event
    diagram = make_diagram_data(log)
    assert max(span.end for span in diagram.spans if span.kind == "leads") == diagram.failure[0]


@pytest.mark.nightly
def test_a_program_gets_fewer_timelines_which_find_its_bug(tmp_path):
    program = make_program(tmp_path, "ticking-lease")
    count, why = choose_count(VerifyOptions(algorithms=(program,), nodes=(3,), timelines=None), program, 3)
    assert (count, "program" in why) == (500, True)
    explore(make_system(VerifyOptions(algorithms=(program,), nodes=(3,)), program, (1, 2, 3)), 5)
    _, failed = search_of(program).run(count)
    assert not failed.cluster.node_class.program.recalls  # which would replay all earlier events before each
    assert failed.judge() == Outcome.UNSAFE


@pytest.mark.nightly
def test_a_storm_in_a_timeline_is_stopped_and_named():
    _, failed = search_of("tests.faulty_algorithms.storm:Refusing").run(50)
    what, details = describe_failure(failed, make_row(failed.make_scenario()), log=None)
    assert what == "the election does not end"
    assert "stopped at the limit of 20 messages per link and δ (mostly Expelled)" in details
