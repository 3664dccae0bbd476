"""Check on any engine that a deadlock ends a trial, and that a heartbeat in flight is none."""

from election_bench import Model, Node, Periodic, Pulse

from bench.trial.measure_row import make_row
from tests.helpers.pulse_trials import scene


class Beat(Periodic, frozen=True):
    pass


class BeatsOnce(Node):
    """Node 1 leads, and says so once. No node sets a timer, or notices a crash by itself."""

    model = Model(
        "complete",
        "partially synchronous",
        "lossy",
        "minority",
        knows=("neighbours",),
        start="all",
        pulse=Pulse(lambda _: 1, lambda _: 2),
    )
    messages = (Beat,)

    def on_start(self):
        if self.id == 1:
            self.elect(1)
            self.broadcast(Beat())

    def on_beat(self, port, msg):
        self.elect(port)

    def on_suspect(self, port):
        self.elect(2)


DEADLOCKS = scene(f"{__name__}:BeatsOnce", 3, "crash:leader", 0.05)
LAST_BEAT = scene(f"{__name__}:BeatsOnce", 3, "none", 0.05, latency="300ms")


def run_row(engine, scenario):
    return make_row(engine.run(scenario), scenario, "", 0, 0, "")[0]


def check_deadlock(engine):
    row = run_row(engine, DEADLOCKS)
    assert (row.stop, row.verdict, row.faults_fired) == ("quiescent", "no_leader", 1)
    assert (row.is_broken, row.in_flight, row.unaccounted) == (True, 0, 0)


def check_last_heartbeat(engine):
    row = run_row(engine, LAST_BEAT)
    assert (row.stop, row.verdict) == ("settled", "elected")
