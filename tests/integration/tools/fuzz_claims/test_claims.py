"""The small cases in which the claims of reports were wrong once, and that the fuzzer finds a wrong claim."""

import inspect
from importlib import import_module
from pathlib import Path
from statistics import fmean

import pytest

from tests import ROOT
from tests.helpers.nightly import parametrize
from tests.tools.fuzz_claims.doubts import doubt
from tests.tools.fuzz_claims.gates import Case, Gate
from tests.tools.fuzz_claims.made import Group, Run
from tests.tools.fuzz_claims.rows import read
from tests.tools.fuzz_claims.search import examine, list_claims, search

HANG, CUT = "pause:leader,for=600ms", "partition:leader-alone,for=800ms"
LEASE = Group(algorithm="etcd-lease", n=3, engine="systems", detector="", late=None)

WRONG = {
    "two led in one of many trials": Run((Group(fault=HANG, trials=30, two=11),)),
    "two led at a smaller size": Run((Group(fault=HANG, two=1), Group(fault=HANG, n=32))),
    "two led in a class beside a service": Run((Group(fault=CUT, two=5), LEASE._replace(fault=HANG))),
    "a follower hung": Run((Group(fault="pause:1,for=600ms"),)),
    "nobody counted late acts": Run((LEASE._replace(fault="leader-crash"), LEASE._replace(fault=HANG, two=5))),
    "every trial fails now": Run((Group(failed=5),), before=(Group(),)),
    "the winner fails at a larger size": Run((Group(), Group(n=32, failed=5), Group("ring", time=50.0))),
    "other initiators before": Run((Group(),), before=(Group(initiators="one", time=0.1),)),
    "simulated before": Run((Group(),), before=(Group(engine="simulate", time=0.1),)),
    "no link was so fast": Run(tuple(Group(fault=f"delay:{delay}ms", time=2.0 * delay) for delay in (5, 20, 50))),
    "simulated and real": Run((Group(fault=HANG, two=5, engine="simulate"), Group(fault=HANG, two=5))),
    "it never stops to send": Run((Group("omega", messages=0, endless=100, time=0.0), Group())),
    "three crashes": Run((Group(fault="cascade:3"), Group("ring", fault="cascade:3", time=50.0))),
    "only slow links": Run((Group(fault="delay:5ms"),)),
    "never a first leader": Run((Group(), Group(fault="leader-crash", early=5))),
    "less time than a message takes": Run(tuple(Group(fault=f"delay:{ms}ms") for ms in (1, 2, 5))),
    "it fails after a hang": Run((LEASE._replace(fault="leader-crash"), LEASE._replace(fault=HANG, failed=1))),
    "another size fails now": Run((Group(failed=6, trials=6), Group(n=8)), before=(Group(trials=6), Group(n=8))),
    "one of two nodes starts, and fails before the crash": Run(
        (Group(fault="leader-crash", n=2, trials=3, early=1, initiators="one"),)
    ),
    "no trial counts": Run((Group(fault=HANG, missed=5),)),
    "a simulated algorithm beside a real one": Run((Group(), Group("ring", time=0.1, engine="simulate"))),
    "one node starts in another algorithm": Run((Group(n=8), Group("raft", n=8, time=50.0, initiators="one"))),
    "the largest size alone is simulated": Run((Group(), Group(n=32, engine="simulate"))),
    "two led on another host": Run((Group(fault=HANG), Group(fault=HANG, trials=3, two=3, host="there"))),
    "two led every election": Run((Group(rivals=5),)),
    "the only good one ran on another host": Run((Group(host="there"), Group("ring", trials=6, failed=6))),
    "a lock ran on another host": Run(
        tuple(
            LEASE._replace(algorithm=name, fault=fault, trials=trials, host=host)
            for name, trials, host in (("redis-lock", 3, "there"), ("etcd", 6, "here"))
            for fault in ("leader-crash", HANG)
        )
    ),
    "heartbeats notice two kinds of crash": Run(
        tuple(
            Group(fault="leader-crash", detector="heartbeat", time=time, engine=engine)
            for time, engine in ((5.0, "processes"), (50.0, "simulate"))
        )
    ),
    "two led at settings that are not the usual ones": Run(
        (LEASE._replace(fault=HANG), LEASE._replace(fault=HANG, parameters="deadline=no", two=5))
    ),
    "several times to live": Run(
        tuple(
            LEASE._replace(fault=fault, parameters=f"ttl={ttl}", time=1000.0 * ttl)
            for ttl in (2, 5, 10)
            for fault in ("leader-crash", HANG)
        )
    ),
    "a longer time to live never has a leader again": Run(
        tuple(
            LEASE._replace(fault=HANG, parameters=f"ttl={ttl}", kept=5, failed=failed)
            for ttl, failed in ((2, 0), (5, 5), (10, 0))
        )
    ),
    "no leader crashed at any time to live": Run(
        tuple(LEASE._replace(fault=HANG, parameters=f"ttl={ttl}") for ttl in (2, 5))
    ),
    "a short hang has no end": Run(
        (
            *(LEASE._replace(fault=fault) for fault in ("leader-crash", "pause:leader,for=6s")),
            LEASE._replace(fault="pause:leader,for=500ms", failed=1),
            *(LEASE._replace(algorithm="redis-lock", fault=fault, time=50.0) for fault in ("leader-crash", HANG)),
        )
    ),
    "only some settings are drawn": Run(
        (LEASE._replace(fault=HANG), LEASE._replace(fault=HANG, parameters="deadline=no", time=50.0))
    ),
    "the usual settings never have a leader again": Run(
        (LEASE._replace(fault=HANG, failed=5), LEASE._replace(fault=HANG, parameters="deadline=no"))
    ),
    "the only service ran on another host": Run(
        (LEASE, LEASE._replace(engine="processes", detector="perfect", trials=6, host="there"))
    ),
    "an older run had more settings": Run(
        (Group("raft"),), before=(Group("raft"), Group("raft", parameters="timeout=9", initiators="one"))
    ),
    "files describe the services": Run(
        tuple(LEASE._replace(algorithm=f"shop/{name}.toml", fault=HANG) for name in ("a/x", "a/y", "b/x", "b/y"))
    ),
    "the largest size has trials of another host alone": Run(
        (
            Group(fault="partition:leader-alone,for=800ms", n=32, trials=1),
            Group(fault="partition:leader-alone,for=800ms", trials=1, two=1, parameters="timeout=9"),
            Group("raft", "partition:leader-alone,for=800ms", n=32, trials=3, missed=3, two=3, host="there"),
        )
    ),
    "a quick one never hung": Run(
        (
            Group("shop/mail.toml", "leader-crash", n=3, trials=1, engine="systems", host="there"),
            Group(fault=HANG, n=3, trials=3, engine="systems"),
            Group(fault="leader-crash", n=3, engine="systems", detector="", host="there", late=4),
        )
    ),
    "a lock hung only on another host": Run(
        (
            LEASE._replace(algorithm="etcd-lease", fault=HANG, trials=8, host="there"),
            *(LEASE._replace(fault=fault, host=host) for fault, host in (("leader-crash", "here"), (HANG, "there"))),
            LEASE._replace(algorithm="redis-lock", fault="leader-crash", time=3.0),
            LEASE._replace(algorithm="redis-lock", fault=HANG, trials=10),
        )
    ),
    "no time of the largest size counts": Run(
        (
            Group(fault="leader-crash", n=32, trials=1, host="there"),
            Group(fault="leader-crash", n=32, trials=1, initiators="one"),
            Group(trials=1),
        )
    ),
    "a mean has grown the most": Gate((Case(n=8, now=36, is_mean=True), Case(now=13))),
    "a mean is gone": Gate((Case(now=None, is_mean=True),)),
}
SAMPLE = [*WRONG][::24]  # the others run nightly


@parametrize("name", SAMPLE, nightly=WRONG)
def test_what_was_wrong_once_is_right(name: str) -> None:
    assert [finding[:3] for finding in examine(WRONG[name])] == []


def plant(monkeypatch: pytest.MonkeyPatch, where: str, right: str, wrong: str) -> None:
    """Put a fault into the source of a function."""
    path, _, name = where.partition(":")
    module = import_module(path)
    function = getattr(module, name)
    source = inspect.getsource(function)
    assert right in source
    scope = dict(function.__globals__)
    exec(source.replace(right, wrong), scope)
    monkeypatch.setattr(module, name, scope[name])


def test_a_wrong_claim_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    """Two faults are planted: moments with two leaders are overlooked, and a mean stands for a median."""
    two = Run((Group(fault=HANG, trials=30, two=11),))
    plant(monkeypatch, "bench.report.data.classification:_find_symptoms", 'anywhere"] > 0', 'anywhere"] > 1')
    assert "it was tested" in [finding.reason for finding in examine(two)]
    monkeypatch.undo()
    monkeypatch.setattr("bench.report.data.statistic.median", fmean)
    assert "the median is another one" in [finding.reason for finding in examine(Run((Group(),)))]


@pytest.mark.nightly
@pytest.mark.parametrize(
    "folder",
    [*sorted(rows.parent for rows in (ROOT / "results").rglob("trials.csv")), ROOT / "tests/stored_runs/classics"],
    ids=lambda it: it.name,
)
def test_no_claim_about_a_stored_run_is_wrong(folder: Path) -> None:
    rows = read(folder)
    wrong = [(said, claim, reason) for said, claim in list_claims(folder) for reason in doubt(claim, rows)]
    assert wrong == []


# A function, a part of its source and what stands there instead; and a run that shows it, but not if it came about plainly
BOTH = (Group(), Group(n=8), Group(n=8, initiators="one", time=50.0))
PLANTED = {
    "several hosts": (
        "bench.report.data.load:_mark_other_hosts",
        "fill_value=False)",
        "fill_value=False) & False",
        Run((Group(), Group(trials=3, time=50.0, host="there"))),
        Run((Group(), Group(trials=3, time=50.0))),
    ),
    "joined": (
        "bench.runs.merge:renumber_all",
        "in items:",
        "in [*items][1:]:",
        Run((Group(), Group("ring")), parts=2),
        Run((Group(), Group("ring"))),
    ),
    "resumed": (
        "bench.report.data.upgrade:locate_grids",
        'trials["trial"] %',
        "np.arange(len(trials)) %",
        Run(BOTH, resumed=2),
        Run(BOTH),
    ),
    "begun again": (
        "bench.report.data.upgrade:locate_grids",
        "% max(1, schedule.total)",
        "",
        Run(BOTH, rounds=2),
        Run(BOTH),
    ),
    "raised": (
        "bench.report.data.load:_add_validity",
        'trials["invalid_reason"] != ""',
        '(trials["invalid_reason"] != "") | (trials["stop"] == "error")',
        Run((Group(raised=2),)),
        Run((Group(failed=2),)),
    ),
}


@pytest.mark.nightly
@pytest.mark.parametrize("name", PLANTED)
def test_each_history_of_a_run_shows_a_fault_that_others_hide(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    where, right, wrong, run, plain = PLANTED[name]
    assert [*examine(run)] == []
    plant(monkeypatch, where, right, wrong)
    assert [*examine(run)] != []
    assert [*examine(plain)] == []


@pytest.mark.nightly
def test_no_claim_is_wrong_in_runs_that_nobody_chose() -> None:
    """A short search; `make doubt` goes on for as long as you like."""
    assert [finding[:3] for finding in search(1, lambda number: number == 20)] == []
