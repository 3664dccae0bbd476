"""What an asyncio program sees of its machine: time, modules, files and random numbers."""

import asyncio
import gc
import os
import random
import re
import sys
import threading
import time
import warnings

import pytest
from msgspec.structs import asdict

from bench.trial.aio.sockets import name_host
from tests.helpers.asyncio_programs import BALLOT, VOTE, seen, simulate, watch, write_program


@pytest.mark.parametrize("delta", [0.001, 0.05, 3.0])
def test_seconds_are_real_seconds_whatever_delta_is(tmp_path, delta):
    body = """
    async def main(self):
        from time import monotonic_ns

        clocks = asyncio.get_running_loop().time, time.monotonic, time.time, lambda: monotonic_ns() / 1e9
        before = [clock() for clock in clocks]
        await asyncio.sleep(0.3)
        passed = [clock() - it for clock, it in zip(clocks, before)]
        self.see(all(0.3 < it < 0.30001 for it in passed), round(self.now, 2))
    """
    assert watch(tmp_path, body, n=1, delta=delta) == [(1, 300, True, round(0.3 / delta, 2))]


def test_equal_timers_of_two_nodes_do_not_fire_in_the_same_instant(tmp_path):
    body = """
    async def main(self):
        await asyncio.sleep(0.05)
        self.see(time.monotonic_ns())
    """
    (_, first_ms, first_ns), (_, second_ms, second_ns) = watch(tmp_path, body)
    assert first_ms == second_ms == 50
    assert first_ns < second_ns


def test_other_threads_and_later_code_keep_the_real_time(tmp_path):
    body = """
    async def main(self):
        seen.append(time.time)
        sys.in_step.set()
        self.see(time.time() < 1.71e9, sys.has_looked.wait(30))
    """
    real = (time.time, time.sleep, random.Random, asyncio.as_completed, os.fsync)
    dates = []

    def look():
        sys.in_step.wait(30)
        dates.append(time.time())
        sys.has_looked.set()

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(sys, "in_step", threading.Event(), raising=False)
        patch.setattr(sys, "has_looked", threading.Event(), raising=False)
        other = threading.Thread(target=look)
        other.start()
        kept, said = watch(tmp_path, body, n=1)
        other.join()
    assert said == (1, 0, True, True)
    assert min(dates[0], kept()) > 1.75e9
    assert (time.time, time.sleep, random.Random, asyncio.as_completed, os.fsync) == real


def test_a_node_that_fails_to_load_leaves_no_function_replaced(tmp_path):
    real = time.time, threading.Thread.start
    tail = "assert time.time() > 1.75e9, 'only the first import sees the real date'"
    row, _ = simulate(write_program(tmp_path, "async def main(self): ...\n", tail))
    assert "only the first import" in row.error
    assert (time.time, threading.Thread.start) == real


def test_each_node_has_its_own_filters_of_warnings(tmp_path):
    body = """
    async def main(self):
        import warnings

        if self.id == 1:
            warnings.simplefilter("error")
        await asyncio.sleep(0.01)
        try:
            warnings.warn("old")
        except UserWarning:
            self.see("raised")
    """
    with warnings.catch_warnings(action="error"):
        filters = list(warnings.filters)
        assert watch(tmp_path, body) == [(1, 10, "raised")]
        assert warnings.filters == filters


def test_time_sleep_pauses_the_whole_node(tmp_path):
    body = """
    async def main(self):
        loop = asyncio.get_running_loop()
        node = self

        class Port(asyncio.DatagramProtocol):
            def datagram_received(self, data, _):
                node.see(data)

        transport, _ = await loop.create_datagram_endpoint(Port, (self.host, 53))
        transport.sendto(b"before", (self.peers[0], 53))
        if self.id == 1:
            loop.call_later(0.1, self.see, "timer")
            await asyncio.to_thread(time.sleep, 0.3)
            transport.sendto(b"after", (self.peers[0], 53))
    """
    expected = [(1, 300, b"before"), (1, 300, "timer"), (2, 20, b"before"), (2, 320, b"after")]
    assert sorted(watch(tmp_path, body), key=lambda it: it[0]) == expected
    # What follows the sleep never happens if the node crashes during it
    assert (2, 320, b"after") not in watch(tmp_path, body, "strike:crash,node=0,at=200ms")


@pytest.mark.parametrize(("sleep_s", "downtime_s", "changes"), [(0.1, 0, 0), (3, 0.6, 1)], ids=["brief", "long"])
def test_a_leader_that_sleeps_beyond_its_lease_is_no_second_leader(tmp_path, sleep_s, downtime_s, changes):
    """Node 1 holds the lease until 0.7 s and sleeps from 0.2 s; node 2 takes over at 0.8 s if it is still asleep."""
    body = f"""
    model = replace(AsyncioNode.model, failures="crash", safety="lease")
    holder = "127.0.100.101"

    async def main(self):
        if {sleep_s} > 1:
            change_s = 0.7 if self.id == 1 else 0.8
            asyncio.get_running_loop().call_later(change_s, setattr, self, "holder", "127.0.100.102")
        await asyncio.sleep(0.2)
        if self.id == 1:
            time.sleep({sleep_s})

    def status(self):
        return self.holder, 0
    """
    row, _ = simulate(write_program(tmp_path, body), "none:for=4s", n=3, seconds=9)
    assert (row.verdict, row.violations, row.overlap_s, row.leader_changes) == ("elected", 0, 0, changes)
    assert row.downtime_s == pytest.approx(downtime_s, abs=1e-4)


def test_time_passes_while_a_program_polls(tmp_path):
    body = """
    async def main(self):
        end = time.monotonic() + 0.01
        while time.monotonic() < end:
            await asyncio.sleep(0)
        self.see()
    """
    assert watch(tmp_path, body, n=1) == [(1, 10)]


def test_addresses_are_ordered_like_ids_as_numbers_and_as_text():
    hosts = [name_host(rank) for rank in range(2000)]
    assert hosts == sorted(set(hosts)) == sorted(hosts, key=lambda it: [*map(int, it.split("."))])


def test_each_incarnation_has_its_own_modules(tmp_path, monkeypatch):
    (tmp_path / "beside.py").write_text("STARTS = []")
    (tmp_path / "late.py").write_text("STARTS = []")
    site = tmp_path / "site-packages"
    for package in ("listed", "unlisted"):
        (site / package).mkdir(parents=True)
        (site / package / "__init__.py").write_text("from .state import STARTS")
        (site / package / "state.py").write_text("STARTS = []")
    monkeypatch.syspath_prepend(site)
    body = """
    own_modules = ("listed",)
    starts = []

    async def main(self):
        await asyncio.sleep(0.01)
        import late

        lists = self.starts, beside.STARTS, late.STARTS, listed.STARTS, unlisted.STARTS
        for it in lists:
            it.append(self.id)
        self.see(*map(len, lists))
    """
    algorithm = write_program(tmp_path, body, "import beside, listed, unlisted")
    simulate(algorithm, "strike:crash,node=0,at=100ms,for=100ms")
    assert [it[2:] for it in seen] == [(1, 1, 1, 1, 1), (1, 1, 1, 1, 2), (1, 1, 1, 1, 3)]
    assert sys.modules["listed"].STARTS == []


def test_the_directory_survives_a_crash_but_no_trial_and_a_crash_runs_no_code(tmp_path, capsys):
    body = f"""
    async def main(self):
        self.see(self.directory, os.listdir(self.directory))
        open(os.path.join(self.directory, "started"), "w").close()
        try:
            await asyncio.sleep(9)
        finally:
            print("goodbye")
            open({str(tmp_path / "farewell")!r}, "w").close()
    """
    first, other, again = watch(tmp_path, body, "strike:crash,node=0,at=100ms,for=100ms")
    first, other = sorted((first, other))
    assert (first[3], other[3], again[2:]) == ([], [], (first[2], ["started"]))
    assert first[2] != other[2]
    assert not any(map(os.path.exists, (first[2], other[2], tmp_path / "farewell")))
    assert capsys.readouterr().out == ""


def test_a_crash_releases_the_locks_on_files_and_loses_what_was_not_flushed(tmp_path):
    pytest.importorskip("fcntl")
    body = """
    async def main(self):
        import fcntl, sqlite3
        self.file = open(os.path.join(self.directory, "pid"), "a+")
        fcntl.flock(self.file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        self.store = sqlite3.connect(os.path.join(self.directory, "state"), timeout=0)
        self.store.executescript("create table if not exists starts (number); insert into starts values (1)")
        self.store.execute("insert into starts values (2)")  # this transaction stays open
        self.file.seek(0)
        self.see(self.file.read(), self.store.execute("select sum(number) from starts").fetchone()[0])
        print("flushed", end="", file=self.file, flush=True)
        print("buffered", file=self.file)
    """
    *_, again = watch(tmp_path, body, "strike:crash,node=0,at=100ms,for=100ms")
    assert again[2:] == ("flushed", 4)


def test_a_clock_that_stays_real_is_noted(tmp_path):
    body = """
    async def main(self):
        self.seen_at = stamp()
    """
    row, _ = simulate(write_program(tmp_path, body, "from datetime import datetime\nstamp = lambda: datetime.now()"))
    assert re.match(r"it reads datetime\.now \(probe\d+\.py, line 24\).*time\.monotonic", row.notes)


def test_each_node_has_its_own_environment_and_arguments(tmp_path):
    body = """
    async def main(self):
        os.environ["ADDRESS"] = self.host
        sys.argv = ["service", self.host]
        await asyncio.sleep(0.01)
        self.see(os.getenv("ADDRESS") == sys.argv[1] == self.host)
    """
    assert sorted(watch(tmp_path, body)) == [(1, 10, True), (2, 10, True)]
    assert "ADDRESS" not in os.environ


def test_a_log_is_shown_only_on_request_and_a_logged_exception_is_noted(tmp_path, capsys, monkeypatch):
    body = """
    async def main(self):
        import logging

        log = logging.getLogger("probe")
        log.addHandler(logging.StreamHandler())
        log.propagate = False
        await asyncio.sleep(0.01)
        try:
            {}["key"]
        except KeyError:
            log.exception("it failed")
    """
    algorithm = write_program(tmp_path, body)
    assert "KeyError" in simulate(algorithm, n=1)[0].notes
    assert capsys.readouterr().err == ""
    monkeypatch.setenv("ELECTION_BENCH_LOG", "1")
    simulate(algorithm, n=1)
    assert capsys.readouterr().err.split() == ["10.001", "ms", name_host(0), "it", "failed"]


def test_a_librarys_log_handler_is_silent_and_the_programs_own_runs(tmp_path, capsys):
    body = """
    async def main(self):
        import logging, rich.logging

        class Own(logging.Handler):
            def emit(_, record):
                self.see(record.getMessage())

        log = logging.Logger("probe")
        log.addHandler(rich.logging.RichHandler())
        log.addHandler(Own())
        log.warning("elected")
    """
    assert watch(tmp_path, body, n=1) == [(1, 0, "elected")]
    assert capsys.readouterr() == ("", "")


def test_a_slow_disk_delays_what_follows_a_write():
    fast, _ = simulate(VOTE, "leader-crash", n=3, seconds=20, seed=2)
    slow, _ = simulate(VOTE, "leader-crash+write:10ms", n=3, seconds=20, seed=2)
    # The candidate's write delays its connects, and the voter's its reply
    assert (fast.term, slow.term) == (2, 2)
    assert slow.elect_s - fast.elect_s == pytest.approx(0.02, abs=1e-5)


def test_each_node_has_one_stream_of_random_numbers(tmp_path):
    body = """
    async def main(self):
        from random import random as imported

        first = random.random()
        await asyncio.sleep(0.01)
        self.see(first, imported(), random.Random().random())
    """
    for number, _, *drawn in watch(tmp_path, body, n=3):
        rng = random.Random(f"1/{number - 1}/0")
        assert drawn == [rng.random(), rng.random(), random.Random(rng.getrandbits(64)).random()]


def test_as_completed_and_wait_have_one_order(tmp_path):
    body = """
    async def main(self):
        async def say(number):
            return number

        self.garbage = [[say, it] for it in range(os.urandom(1)[0])]
        completed = [await it for it in asyncio.as_completed(map(say, range(20)))]
        tasks, _ = await asyncio.wait([asyncio.create_task(say(it)) for it in range(20)])
        futures, _ = await asyncio.wait([asyncio.get_running_loop().run_in_executor(None, int, it) for it in range(20)])
        self.see(completed, [it.result() for it in (*tasks, *futures)])
    """
    first, *others = (watch(tmp_path, body, n=1) for _ in range(4))
    assert first[0][2] == list(range(20))
    assert others == [first] * 3


@pytest.mark.parametrize("algorithm", [VOTE, BALLOT])
def test_equal_seeds_give_equal_trials(algorithm):
    rows = [
        asdict(simulate(algorithm, "crash-recover:after=1s+loss:0.05", n=5, seconds=30, seed=it)[0]) for it in (1, 1, 2)
    ]
    assert rows[0] == rows[1] != rows[2]
    assert {(it["verdict"], it["violations"], it["error"], it["notes"]) for it in rows} == {("elected", 0, "", "")}


def test_a_trial_leaves_no_task_and_no_warning(tmp_path, capfd):
    body = """
    async def main(self):
        async def numbers():
            try:
                yield 1
            finally:
                await asyncio.sleep(1)

        async def stubborn():
            while True:
                try:
                    await asyncio.sleep(1)
                except:
                    pass

        async def serve(reader, writer):
            await reader.read()

        self.numbers = numbers()
        await anext(self.numbers)
        await anext(numbers())
        self.stubborn = asyncio.create_task(stubborn())
        async with await asyncio.start_server(serve, self.host, 80) as server:
            self.stream = await asyncio.open_connection(self.peers[0], 80)
            await server.serve_forever()
    """
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        watch(tmp_path, body, "strike:crash,node=0,at=100ms,for=100ms")
        gc.collect()
    assert caught == []
    assert capfd.readouterr() == ("", "")


def test_a_simulation_runs_inside_another_event_loop():
    async def notebook():
        outer = asyncio.get_running_loop()
        row, _ = simulate(BALLOT, n=3, seconds=20)
        return row.is_elected and asyncio.get_running_loop() is outer

    assert asyncio.run(notebook())
