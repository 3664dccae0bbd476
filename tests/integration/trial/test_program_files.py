"""A program changes only its node's own disk, and no path of the machine reaches its messages."""

import errno
import os
import sqlite3
import subprocess
import sys
from contextlib import chdir, closing
from functools import partial
from textwrap import dedent
from types import ModuleType

import pytest

from bench.engines.processes.collect.build_execution import read_observation
from bench.engines.processes.launcher_client import LauncherClient
from bench.engines.processes.testbed import observe_undisturbed
from bench.errors import BadInputError, HarnessError, LoadError
from bench.runs.storage.reader import read_rows
from bench.trial.loader import stand_ins
from bench.trial.resolve import find_algorithm
from tests import BIN
from tests.helpers.asyncio_programs import BALLOT, seen, simulate, watch, write_program
from tests.helpers.in_process import refusal
from tests.helpers.needs import need, need_networks
from tests.helpers.virtual_trials import STEP_NS, describe, plan, run_real, run_simulated

# Each statement works in a directory such as `fill` makes. The value is the path that a refusal names
CHANGES = {
    "open(at('status'), 'w').close()": "status",
    "open(at('data'), 'a').close()": "data",
    "open(at('data'), 'r+').close()": "data",
    "Path(at('marker')).touch()": "marker",
    "os.close(os.open(at('marker'), os.O_CREAT))": "marker",
    "os.close(os.open('job', os.O_WRONLY | os.O_TRUNC, dir_fd=os.open(at('spool'), os.O_RDONLY)))": "spool/job",
    "os.truncate(at('data'), 0)": "data",
    "os.mkdir(at('new'))": "new",
    "os.makedirs(at('new/deep'))": "new",
    "os.mkfifo(at('pipe'))": "pipe",
    "os.rename(at('data'), os.path.join(self.directory, 'moved'))": "data",
    "os.replace(tempfile.mkstemp()[1], at('data'))": "data",
    "shutil.copy(__file__, at('data'))": "data",
    "os.remove(at('data'))": "data",
    "os.unlink('job', dir_fd=os.open(at('spool'), os.O_RDONLY))": "spool/job",
    "os.rmdir(at('empty'))": "empty",
    "shutil.rmtree(at('spool'), ignore_errors=True)": "spool",
    "os.symlink('data', at('link'))": "link",
    "os.link(at('data'), os.path.join(self.directory, 'hard'))": "data",
    "os.symlink(os.path.abspath(at('data')), to := f'{self.directory}/soft'); open(to, 'w').close()": "soft",
    "os.chmod(at('data'), 0o600)": "data",
    "os.fchmod(os.open(at('data'), os.O_RDONLY), 0o600)": "data",
    "os.utime(at('data'), (0, 0))": "data",
    "tempfile.mkdtemp(dir=at('spool'))": "spool/tmp",
    "sqlite3.connect(at('store')).execute('drop table votes')": "store",
    "sqlite3.connect(f'file:{at(\"new\")}?mode=rwc', uri=True).execute('create table t (c)')": "new",
    "dbm.open(at('terms'), 'c').close()": "terms",
    "shelve.open(at('terms')).close()": "terms",
}
CHANGER = f"""\
import asyncio, dbm, os, shelve, shutil, sqlite3, tempfile
from pathlib import Path
from election_bench import *

class Changer(AsyncioNode):
    heartbeat_s, timeout_s = 0.1, 0.5
    change = number(0, 0, "the index of the statement")
    is_own = number(0, 0, "1 if it changes a copy on its own disk")

    async def main(self):
        root = os.path.dirname(__file__) + "/service"
        if self.is_own:
            root = shutil.copytree(root, self.directory + "/service")
        at = lambda name: os.path.join(root, name)
        try:
            exec({[*CHANGES]!r}[int(self.change)], globals() | locals())
        except BaseException:
            if self.is_own:
                raise

    def status(self):
        return min(self.host, *self.peers), 1
"""
IDLE = "async def main(self): ...\n"
RESTART = "strike:crash,node=0,at=100ms,for=100ms"


def fill(folder):
    """Make the files of a service, and return their directory."""
    (folder / "spool").mkdir(parents=True)
    (folder / "empty").mkdir()
    for name in ("data", "spool/job", "service.log", "service.log.1"):
        (folder / name).write_text(f"{name}\n" * 100)
    with closing(sqlite3.connect(folder / "store")) as store:
        store.execute("create table votes (term)")
    return folder


def read_tree(folder):
    def describe(path):
        status = path.lstat()
        return status.st_mode, status.st_mtime_ns, status.st_nlink, path.is_file() and path.read_bytes()

    return {path: describe(path) for path in (folder, *folder.rglob("*"))}


@pytest.fixture
def service(tmp_path):
    """Work in the directory of a service, which must be the same afterwards."""
    folder = fill(tmp_path / "service")
    before = read_tree(folder)
    with chdir(folder):
        yield folder
    assert read_tree(folder) == before


@pytest.fixture(params=["simulate", "processes"])
def run_changer(request, tmp_path):
    """Return a function that runs one of `CHANGES`, and returns the row."""
    (tmp_path / "changer.py").write_text(CHANGER)
    algorithm = f"{tmp_path / 'changer.py'}:Changer"

    def make(change, is_own):
        return plan(algorithm, nodes=2, param=f"changer.change={change},changer.is_own={is_own}")[0]

    def run_on_processes(*given):
        scenario = make(*given)
        observe = partial(launcher.observe, scenario)
        return describe(scenario, *read_observation(observe_undisturbed(observe(), observe), scenario))[0]

    if request.param == "simulate":
        yield lambda *given: run_simulated(make(*given))[0]
        return
    with LauncherClient((algorithm,), fixed_cost_ns=STEP_NS) as launcher:
        yield run_on_processes


def test_each_change_of_a_real_file_is_refused_even_if_the_program_catches_that(run_changer, service):
    for index, path in enumerate(CHANGES.values()):
        with pytest.raises(BadInputError, match=rf"/{path}[\w.]*' \(changer\.py, line 16\).*self\.directory$"):
            run_changer(index, 0)


def test_each_change_works_on_the_own_disk(run_changer, service):
    for index, statement in enumerate(CHANGES):
        row = run_changer(index, 1)
        assert (row.verdict, row.error, row.notes) == ("elected", "", ""), statement


def test_a_dbm_in_c_is_refused_for_writing(tmp_path, monkeypatch):
    """Many a Python lacks these modules, so one stands in that only records its calls."""
    opened = []
    gnu = ModuleType("dbm.gnu")
    gnu.open = lambda *given: opened.append(given)
    monkeypatch.setitem(sys.modules, "dbm.gnu", gnu)
    for place, function in stand_ins.stand_in_for_dbm().items():
        monkeypatch.setattr(*place, function)
    body = """
    async def main(self):
        for given in ("terms",), (self.directory + "/terms", "c"), ("terms", "w"):
            sys.modules["dbm.gnu"].open(*given)
    """
    with pytest.raises(BadInputError, match="writes 'terms'"):
        simulate(write_program(tmp_path, body))
    assert [flags for _, flags in opened] == ["r", "c"]


def test_what_changes_nothing_runs(tmp_path, service):
    body = """
    async def main(self):
        import pathlib, sqlite3

        os.makedirs("logs/old", exist_ok=True)
        pathlib.Path("cache").mkdir(0o700, True, True)
        open(os.devnull, "w").close()
        sqlite3.connect(":memory:").close()
        votes = sqlite3.connect("file:store?mode=ro", uri=True).execute("select * from votes").fetchall()
        self.see(votes, pathlib.Path("data").read_text()[:4])
    """
    assert watch(tmp_path, body, n=1) == [(1, 0, [], "data")]


@pytest.mark.parametrize(
    "imports",
    [
        "from base import Base",
        "import os, sys; sys.path.append(os.path.dirname(__file__) + '/lib'); from far import Base",
    ],
    ids=["beside", "found only by the import"],
)
def test_the_first_import_of_an_adapter_that_only_subclasses_is_guarded(tmp_path, service, imports):
    (tmp_path / "lib").mkdir()
    for base in "base.py", "lib/far.py":
        (tmp_path / base).write_text("from election_bench import AsyncioNode\nclass Base(AsyncioNode): pass")
    source = (
        f"import shutil; from election_bench import replace\nshutil.rmtree('spool')\n{imports}\nclass Sub(Base): pass"
    )
    (tmp_path / "sub.py").write_text(source)
    with pytest.raises(LoadError, match=r"deletes 'spool' \(sub\.py, line 2\)"):
        find_algorithm(f"{tmp_path / 'sub.py'}:Sub")


def test_a_library_may_fill_its_cache_while_it_is_imported_but_not_touch_the_users_directory(
    tmp_path, service, monkeypatch
):
    site = tmp_path / "site-packages"
    site.mkdir()
    monkeypatch.syspath_prepend(site)
    cache = tmp_path / "cache"
    (site / "caching.py").write_text(f"import os\nos.makedirs({str(cache)!r}, exist_ok=True)")
    (site / "careless.py").write_text("import os\nos.remove('data')")
    assert simulate(write_program(tmp_path, IDLE, "import caching"))[0].error == ""
    assert cache.is_dir()
    with pytest.raises(LoadError, match="deletes 'data'"):
        find_algorithm(write_program(tmp_path, IDLE, "import careless"))


def test_finalizers_and_exit_handlers_delete_nothing(tmp_path, service):
    tail = """
    import atexit, finalizing, shutil, tempfile, weakref

    class Lock:
        def __del__(self, remove=os.remove):
            remove("data")

    lock = Lock()
    atexit.register(shutil.rmtree, "spool")
    weakref.finalize(lock, os.remove, "store")
    scratch = tempfile.mkdtemp(), tempfile.NamedTemporaryFile()
    """
    (tmp_path / "changer.py").write_text(CHANGER.replace("exec(", "pass  # ") + dedent(tail))
    # The first finalizer of a process makes Python call all of them at exit
    site = tmp_path / "site-packages"
    site.mkdir()
    (site / "finalizing.py").write_text("import weakref\nweakref.finalize(weakref, int)")
    temporary = tmp_path / "temporary"
    temporary.mkdir()
    command = [BIN / "election-bench", "run", "-a", "../changer.py", "-n", "2", "-t", "1", "-f", "none"]
    command += ["-e", "simulate", "--no-report", "-o", "../run"]
    environment = os.environ | {"TMPDIR": str(temporary), "PYTHONPATH": str(site)}
    done = subprocess.run(command, env=environment, capture_output=True, check=True)
    assert b"Traceback" not in done.stderr
    assert list(temporary.iterdir()) == []


LOGS = """
import logging.handlers, loguru

log = logging.getLogger("service")
log.addHandler(logging.FileHandler("new.log", delay=True))
log.addHandler(logging.handlers.WatchedFileHandler("service.log", "w"))
log.addHandler(logging.handlers.TimedRotatingFileHandler("service.log", "S", backupCount=1))
log.addHandler(rotating := logging.handlers.RotatingFileHandler("service.log", maxBytes=5, backupCount=2))
rotating.doRollover()
loguru.logger.add("logs/{time}.log", rotation=5, retention=0)
loguru.logger.add(sys.stderr)
loguru.logger.info("imported")
"""


@pytest.mark.parametrize("own_modules", [(), ("loguru",)])
def test_logs_touch_no_file_and_no_terminal(tmp_path, service, capfd, monkeypatch, own_modules):
    body = f"""
    own_modules = {own_modules}

    async def main(self):
        await asyncio.sleep(1.5)
        log.warning("elected")
        try:
            1 / 0
        except ZeroDivisionError:
            loguru.logger.exception("it failed")
    """
    algorithm = write_program(tmp_path, body, LOGS)
    monkeypatch.setattr("logging.root.manager.loggerDict", {})
    assert "ZeroDivisionError" in simulate(algorithm)[0].notes
    assert capfd.readouterr() == ("", "")
    monkeypatch.setenv("ELECTION_BENCH_LOG", "1")
    simulate(algorithm, n=1)
    assert capfd.readouterr().err.count("it failed") == 1


def test_the_temporary_directory_is_the_nodes_own_and_survives_a_crash_but_no_trial(tmp_path):
    body = """
    async def main(self):
        self.see(TEMPORARY, os.listdir(TEMPORARY))
        open(os.path.join(tempfile.gettempdir(), "started"), "w").close()
    """
    simulate(write_program(tmp_path, body, "import tempfile\nTEMPORARY = tempfile.gettempdir()"), RESTART)
    (first, other), again = sorted(seen[:2]), seen[2]
    assert (first[3], other[3], again[2:]) == ([], [], (first[2], ["started"]))
    assert first[2] != other[2]
    assert not any(map(os.path.exists, (first[2], other[2])))


def test_the_disk_of_a_killed_process_is_gone_in_the_next_trial(tmp_path, monkeypatch):
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    (tmp_path / "changer.py").write_text(CHANGER)
    fill(tmp_path / "service")
    algorithm = f"{tmp_path / 'changer.py'}:Changer"
    with LauncherClient((algorithm,), fixed_cost_ns=STEP_NS) as launcher:
        for scenario in plan(algorithm, nodes=3, faults="crash:f1", trials=3, param="changer.is_own=1"):
            assert run_real(launcher, scenario)[0].verdict == "elected"
        assert len([*tmp_path.glob("election-bench-*/node-*")]) == 1


def test_a_write_that_fails_for_lack_of_room_is_an_error_of_the_harness(tmp_path):
    body = f"""
    async def main(self):
        def write():
            raise OSError({errno.EDQUOT}, "over the quota", self.directory)

        asyncio.get_running_loop().call_soon(write)
    """
    with pytest.raises(HarnessError, match="no room"):
        simulate(write_program(tmp_path, body))


@pytest.mark.parametrize("engine", ["simulate", "processes"])
def test_a_full_disk_ends_the_run_and_leaves_no_row_even_if_the_program_hides_it(tmp_path, engine):
    need_networks()  # and so namespaces
    need("unshare")
    # Only the larger cluster fills the disk, so that the rehearsal passes
    fills = "self.n > 2 and Path(self.directory, 'big').write_bytes(bytes(2**21))  # "
    (tmp_path / "changer.py").write_text(CHANGER.replace("exec(", fills))
    (tmp_path / "small").mkdir()
    run = f"election-bench run -a changer.py -n 2,3 -t 1 -f none -e {engine} --no-report -o run"
    script = f"mount -t tmpfs -o size=1m none small && TMPDIR=small {run}"
    done = subprocess.run(["unshare", "-rm", "sh", "-c", script], cwd=tmp_path, capture_output=True, text=True)
    assert (done.returncode, "no room for the nodes' files" in done.stderr.splitlines()[-1]) == (3, True)
    assert 3 not in [row.n for row in read_rows(tmp_path / "run")]


PICKLING = """\
import pickle
from election_bench import *

class Hello: ...

class {0}(AsyncioNode):
    heartbeat_s, timeout_s = 0.1, 0.5
    async def main(self):
        from all_nodes import seen
        seen.append(({1}, pickle.dumps(Hello()), type(pickle.loads(pickle.dumps(Hello()))) is Hello))
    def status(self):
        return None, 0
"""


def test_a_pickled_message_has_one_size_in_any_directory_and_for_any_class(tmp_path):
    algorithms = {}
    for index, (folder, name) in enumerate([("a", "A"), ("runner/builds/project", "LongerName")]):
        (tmp_path / folder).mkdir(parents=True)
        (tmp_path / folder / "service.py").write_text(PICKLING.format(name, index))
        algorithms[index] = f"{tmp_path / folder / 'service.py'}:{name}"
        find_algorithm(algorithms[index])
    sizes = set()
    for index, algorithm in algorithms.items():
        simulate(algorithm, n=1)
        ((ran, data, is_restored),) = seen
        assert (ran, is_restored, tmp_path.name.encode() in data) == (index, True, False)
        sizes.add(len(data))
    assert len(sizes) == 1


@pytest.mark.parametrize("command", [("run", "-e", "simulate"), ("trace",), ("verify",), ("run",)])
def test_too_many_nodes_are_refused_with_the_limit(tmp_path, command):
    assert refusal(*command, "-a", BALLOT, "-n", "2001", cwd=tmp_path).endswith("is 2,000")
