"""`verify` searches only timelines of asyncio code, on links and with faults that fit its own times."""

import json
import shlex

import pytest

from bench.trial.network.latency import seconds
from bench.verify.options import VerifyOptions
from bench.verify.sample_command import format_sample_command
from bench.verify.timeline_options import choose_count, make_search
from bench.verify.timelines.links import SLOW_HOP, with_hop
from bench.verify.timelines.timeline import Kind, TimedFault, to_fault
from bench.verify.timelines.trial import Outcome, TimelineTrial
from tests.helpers.asyncio_programs import BALLOT, VOTE, numbers
from tests.helpers.commands import bench
from tests.helpers.nightly import parametrize

# The highest address that a node has heard from leads. Each case below changes one thing
HIGHEST = """
import asyncio, random, time
from election_bench import AsyncioNode, replace

class Listener(asyncio.DatagramProtocol):
    pass

class Highest(AsyncioNode):
    model = replace(AsyncioNode.model, failures="crash", safety="eventual")
    heartbeat_s = {heartbeat_s}
    timeout_s = 5 * heartbeat_s

    async def main(self):
        self.heard = {{}}
        self.began = time.monotonic()
        loop = asyncio.get_running_loop()
        loop.call_later(3600, print)
        protocol = Listener()
        protocol.datagram_received = self.hear
        transport, _ = await loop.create_datagram_endpoint(lambda: protocol, (self.host, 9))
        while True:
            for peer in self.peers:
                transport.sendto(repr(time.time()).encode(), (peer, 9))
            await asyncio.sleep({period})
            self.heard = {{host: at for host, at in self.heard.items() if time.time() - at < self.timeout_s}}
            self.choice = {choice}

    def hear(self, data, address):
        if time.time() - float(data) < {max_hop_s}:
            self.heard[address[0]] = time.time()

    def status(self):
        return self.choice, 0
"""
USUAL = {"heartbeat_s": 0.1, "period": "self.heartbeat_s", "choice": "max([self.host, *self.heard])", "max_hop_s": 99}
CRASH = (TimedFault(Kind.CRASH, ("leader",), at=0),)


def write_highest(folder, **changes):
    path = folder / f"highest{next(numbers)}.py"
    path.write_text(HIGHEST.format(**USUAL | changes))
    return f"{path}:Highest"


def search_of(algorithm):
    options = VerifyOptions(algorithms=(algorithm,), nodes=(3,), typed=frozenset({"nodes"}))
    return make_search(options, algorithm, (1, 2, 3))


def verify(folder, algorithm, *words, code=0):
    return json.loads(bench("verify", "-a", algorithm, "--json", *words, cwd=folder, code=code).stdout)


@pytest.mark.nightly
def test_a_forgotten_vote_is_found_and_its_command_replays_it(tmp_path):
    done = bench("verify", "-a", BALLOT, "--json", cwd=tmp_path, code=1)
    (system,) = json.loads(done.stdout)["systems"]
    assert "two leaders in one election" in system["reason"]
    assert any("restarts" in step for step in system["timeline"]["steps"])
    assert "self.directory" in done.stderr

    words = shlex.split(system["replay"])
    replayed = bench(*words[words.index("run") :], "--no-report", "--json", cwd=tmp_path, code=1)
    assert json.loads(replayed.stdout)["violations"] > 0


@parametrize("sizes", ["3"], nightly=["3,4"])
def test_a_pass_says_that_only_timelines_were_searched(tmp_path, sizes):
    found = verify(tmp_path, BALLOT, "-n", sizes, "--recoveries", "0", "--timelines", "10")
    assert "only timelines were searched" in found["reason"]
    assert {(it["states"], it["timelines"]) for it in found["systems"]} == {(0, 10)}


def test_it_gets_500_timelines_and_no_command_with_random_walks():
    options = VerifyOptions(algorithms=(BALLOT,), nodes=(3,), timelines=None)
    assert choose_count(options, BALLOT, 3)[0] == 500
    assert format_sample_command(options) is None
    assert " -a raft --hunt" in format_sample_command(VerifyOptions(algorithms=("raft", BALLOT), nodes=(3,)))


def test_a_node_that_uses_its_directory_must_survive_a_restart_of_all():
    assert search_of(VOTE).restarts_all
    assert not search_of(BALLOT).restarts_all


@pytest.mark.parametrize("heartbeat_s", [0.005, 0.05, 1])
def test_links_and_faults_fit_its_declared_times(tmp_path, heartbeat_s):
    trials = list(map(search_of(write_highest(tmp_path, heartbeat_s=heartbeat_s)).draw, range(200)))
    assert max(seconds(it.cluster.latency) for it in trials) == pytest.approx(0.4 * heartbeat_s)
    # A lone fault lasts for up to five timeouts, whatever other timers the program has
    lone = [to_fault(*it.timeline, it.cluster.delta) for it in trials if len(it.timeline) == 1]
    lengths = [seconds(str(it).partition("for=")[2]) for it in lone if "for=" in str(it)]
    assert 3 < max(lengths) / (5 * heartbeat_s) < 8


def test_links_are_faster_while_it_cannot_elect(tmp_path):
    search = search_of(write_highest(tmp_path, max_hop_s=0.01))
    assert with_hop(search.smallest, SLOW_HOP).latency == "8ms"


@pytest.mark.parametrize(
    ("changes", "outcome"),
    [
        ({"max_hop_s": "(99 if time.monotonic() - self.began < 0.3 else 0.01)"}, Outcome.LINKS_TOO_SLOW),
        ({"choice": "max([self.host, *self.peers])"}, Outcome.ENDLESS),
    ],
)
def test_an_endless_election_is_a_failure_only_if_fast_links_have_it_too(tmp_path, changes, outcome, monkeypatch):
    monkeypatch.setattr("bench.verify.timelines.trial.ASYNCIO_RECOVERY_TIMEOUTS", 50)
    cluster = search_of(write_highest(tmp_path, **changes)).smallest
    assert TimelineTrial(with_hop(cluster, SLOW_HOP), CRASH, 1, 10).judge() == outcome


def test_a_failure_that_does_not_repeat_is_not_shrunk(tmp_path):
    period = "random.SystemRandom().uniform(0.05, 0.1)"
    found = verify(tmp_path, write_highest(tmp_path, period=period, choice="1 / 0"), "-n", "3", code=1)
    assert "an exception, in a timeline that does not repeat" in found["reason"]


@pytest.mark.parametrize(
    "option", ["--hunt 3", "--replay x", "--limit 9", "--epochs 2", "--late-timers", "--draws 2", "--timelines 0"]
)
def test_the_options_of_the_model_checker_are_refused(tmp_path, option):
    (line,) = bench("verify", "-a", BALLOT, *option.split(), cwd=tmp_path, code=2).stderr.splitlines()
    assert f"{option.split()[0]}: " in line
    assert "only timelines" in line
    assert list(tmp_path.iterdir()) == []
