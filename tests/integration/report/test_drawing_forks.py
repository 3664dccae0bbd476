"""The figures of a report are drawn on several cores, and keep their order."""

import os
from functools import partial
from types import SimpleNamespace

import pytest

from bench._support.host import forked_call
from bench.report.plots import render
from tests.helpers.needs import need_linux
from tests.helpers.waiting import wait_until


@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
@pytest.mark.parametrize(("cores", "processes"), [(1, 1), (3, 3), (64, 1 + render.MAX_FORKS)])
def test_each_core_draws_up_to_a_limit(monkeypatch, tmp_path, cores, processes):
    need_linux()
    for module in (render, forked_call):  # pytest-xdist has a thread, which only waits
        monkeypatch.setattr(module, "is_fork_safe", lambda: True)

    def draw(number):
        (tmp_path / str(os.getpid())).touch()
        wait_until(lambda: len(list(tmp_path.iterdir())) >= processes)  # or one could take all jobs
        return [number]

    monkeypatch.setattr(render, "count_cores", lambda: cores)
    monkeypatch.setattr(render, "_list_jobs", lambda *_: [partial(draw, number) for number in range(12)])
    with render.draw_in_background(SimpleNamespace(trials=()), every=False) as wait:
        assert wait() == list(range(12))
    assert len(list(tmp_path.iterdir())) == processes
