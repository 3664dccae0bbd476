"""What the sheets say of repeated and simulated runs, and of the flags that they advise."""

import re
from itertools import product

import numpy as np
import pytest

from bench import api
from bench.report.data.measures import LATENCY
from bench.report.table.overview import make_overview
from bench.report.table.sections import list_sections
from tests.core.report.table.test_sheets import best
from tests.helpers.written_runs import run_of, trials
from tests.integration.report.table.test_sheets import simulate


def test_equal_algorithms_tie_although_the_trials_of_a_round_are_alike(tmp_path):
    rng = np.random.default_rng(1)
    rounds = np.repeat(range(6), 5)
    rows = []
    for n, name in product(range(3, 103), ("bully", "ring")):
        noise = 0.3**0.5 * rng.normal(size=6)[rounds] + 0.7**0.5 * rng.normal(size=30)
        rows += trials(name, n=n, elect_s=(10 + noise).tolist(), round=rounds.tolist(), seed=[*range(30)])
    sections = list_sections(run_of(tmp_path / "run", rows))
    # A test at 5% in each of 100 cells. Taking the single trials as independent, it found 12
    assert sum(bool(best(section, LATENCY)) for section in sections) <= 8


@pytest.mark.parametrize("options", [{}, {"delta": "5ms,10ms"}, {"detector": "heartbeat:timeout=70ms", "delta": "5ms"}])
def test_the_flags_that_a_report_gives_make_the_detection_equal(tmp_path, options):
    options = {"algorithms": "bully,raft,omega", "nodes": 3, "faults": "leader-crash", "trials": 1} | options
    unequal = simulate(tmp_path / "before", **options)
    (note,) = (note for note in make_overview(unequal.results).list_caveats() if "detect" in note)
    flags = {"param": re.findall(r"--param (\S+\d)", note), "detector": re.search(r"--detector (\w+)", note)[1]}
    equal = simulate(tmp_path / "after", **options | flags)
    assert [{section.is_comparable for section in it.sections} for it in (unequal, equal)] == [{False}, {True}]


@pytest.mark.parametrize(
    ("options", "orders"),
    [
        ({"initiators": "one"}, ["n²", "n", "n", "n", "n"]),
        ({}, ["n²", "n²", "n log n", "n log n"]),
        ({"ids": "descending"}, ["n²", "n²", "n²", "found 4n"]),
    ],
)
def test_growth_is_the_theorems_for_the_initiators_that_ran(tmp_path, options, orders):
    sheet = simulate(tmp_path, algorithms="bully,lamport,chang_roberts,peterson,raft", nodes=[4, 8, 16], **options)
    assert list(sheet.list_growth(sheet.sections[0]).values())[: len(orders)] == orders


@pytest.mark.parametrize(("options", "delay"), [({}, "up to 1 ms"), ({"cores": "2"}, "0")])
def test_links_have_no_delay_by_default_if_cores_are_simulated(tmp_path, options, delay):
    run = api.run(algorithms="ring", engine="simulate", nodes=3, faults="none", trials=1, out=tmp_path / "a", **options)
    assert f"; link delay {delay};" in api.table(run, "messages").attrs["caption"]
