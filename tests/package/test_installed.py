"""The package works outside the checkout, installed from a wheel, an sdist or a git URL."""

import json
import os
import re
import shlex
import shutil
import subprocess
import sys
import sysconfig
import tomllib
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path
from urllib.request import urlopen
from zipfile import ZipFile

import pytest

from bench.cli import cli
from bench.trial.loader.added_files import DIRECTORY_VARIABLE
from tests import BIN, ROOT
from tests.helpers import dask_cluster
from tests.helpers.commands import bench
from tests.helpers.needs import need
from tests.helpers.run_rows import rows
from tests.helpers.waiting import wait_until

PIP = (sys.executable, "-m", "pip", "--quiet", "--disable-pip-version-check")
LOCK = ("flock", "lock", "sh", "-c", "echo leading; exec sleep 600")
TRY = f"try --leads leading --for 5s --timeout 5s -- {shlex.join(LOCK)}"
# Each command with the exit codes of a verdict; `live` and `play` serve pages, and are tested below
COMMANDS = {
    "list": (0,),
    "run -a bully,ring -n 4 -f none,leader-crash -t 1 --delta 50ms --no-report -o real": (0,),
    "run -e simulate -a ring -n 4 -f none -t 2 --no-report -o simulated": (0,),
    "report simulated --advice": (0,),
    "replay simulated 0": (0,),
    "compare simulated simulated": (0,),
    "trace simulated 0 -o election.html": (0,),
    "calibrate -n 4 --quick": (0,),
    "regress -a ring -q": (0,),
    "verify -a chang_roberts -n 2": (0,),
    "play -o game": (0,),
    "tune -a raft -n 3 --timeouts 100ms,300ms -t 4 --observe 2s -o tuned": (0,),
    TRY: (0, 1, 3),
}
HOSTS = ("127.0.0.1", "127.0.0.2")
TYPED = """
import election_bench as eb
from election_bench import *

reveal_type(eb.read("run"))


class Mine(Node):
    def on_start(self) -> None:
        reveal_type(self.id)


class Variant(eb.Raft):
    def on_start(self) -> None:
        reveal_type(self.n)
"""


def check(*command, cwd=None):
    done = subprocess.run(command, cwd=cwd, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.fixture(scope="module")
def source(tmp_path_factory):
    """A git repository with the working tree, without what git ignores."""
    need("git")
    copy = tmp_path_factory.mktemp("source")
    for name in check("git", "ls-files", "-z", "--cached", "--others", "--exclude-standard", cwd=ROOT).split("\0"):
        if (ROOT / name).is_file():
            (copy / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(ROOT / name, copy / name)
    check("git", "init", "--quiet", cwd=copy)
    check("git", "add", "--force", ".", cwd=copy)
    check("git", "-c", "user.name=Ada", "-c", "user.email=ada@example.org", "commit", "-qm", "Copy", cwd=copy)
    return copy


@pytest.fixture(scope="module")
def build_tools(tmp_path_factory):
    """An environment with what pyproject.toml asks for; pip would install it again for each build."""
    home = tmp_path_factory.mktemp("tools")
    python = home / "bin" / "python"
    check(sys.executable, "-m", "venv", "--without-pip", home)
    requires = tomllib.loads((ROOT / "pyproject.toml").read_text())["build-system"]["requires"]
    check(*PIP, "--python", python, "install", "--no-compile", *requires)
    return python


def build_wheel(origin, directory, python):
    options = ("--no-deps", "--no-cache-dir", "--no-build-isolation", "--wheel-dir", directory)
    check(*PIP, "--python", python, "wheel", *options, origin)
    (wheel,) = directory.glob("*.whl")
    return wheel


def contents(wheel):
    with ZipFile(wheel) as archive:
        return {name: archive.read(name) for name in archive.namelist() if ".dist-info/" not in name}


@pytest.fixture(scope="module")
def wheel(source, build_tools, tmp_path_factory):
    """The wheel that pip builds from the sdist; a test compares it with the one from the source."""
    directory = tmp_path_factory.mktemp("wheel")
    build = "import sys, setuptools.build_meta as backend; backend.build_sdist(sys.argv[1])"
    check(build_tools, "-c", build, directory, cwd=source)
    (sdist,) = directory.glob("*.tar.gz")
    return build_wheel(sdist, directory, build_tools)


@pytest.fixture(scope="module")
def installed(wheel, tmp_path_factory):
    return install([wheel], tmp_path_factory.mktemp("my env"))


def install(wheels, home):
    """Create a virtual environment with these wheels, which borrows its dependencies from this one."""
    check(sys.executable, "-m", "venv", "--without-pip", home)
    for wheel in wheels:
        check(*PIP, "--python", home / "bin" / "python", "install", "--no-deps", "--no-compile", wheel)
    # The .pth files there, which lead to the checkout, are not read
    libraries = Path(pytest.__file__).parents[1]
    (site_packages(home) / "dependencies.pth").write_text(f"{libraries}\n")
    where = check(home / "bin" / "python", "-c", "import election_bench as it; print(it.__file__)", cwd=home)
    assert where.startswith(str(home))
    return home


def site_packages(home):
    return Path(sysconfig.get_path("purelib", "venv", {"base": home}))


def start(installed, words, directory):
    path = os.environ["PATH"].replace(str(BIN), str(installed / "bin"))
    return subprocess.Popen(
        [installed / "bin" / "election-bench", *shlex.split(words)],
        cwd=directory,
        env=os.environ | {"PATH": path, "PYTHONDONTWRITEBYTECODE": ""},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )


def check_command(installed, words, directory):
    with start(installed, words, directory) as process:
        output, _ = process.communicate()
    assert process.returncode in COMMANDS[words], f"{words}\n{output}"
    assert "harness failed" not in output, f"{words}\n{output}"


def packed_name(name):
    """Return where the wheel has a file of the checkout."""
    return name.removeprefix("bench/package/") if name.startswith("bench/package/") else f"election_bench/{name}"


def list_shipped(source):
    """Return the files of the packages that the wheel should have."""
    left_out = (":!bench/package/build.py", ":!bench/tools")
    return check("git", "ls-files", "bench", "algorithms", *left_out, cwd=source).splitlines()


def missing_files(source, packed):
    return {packed_name(name) for name in list_shipped(source)} - packed.keys()


def test_the_wheel_has_every_file_of_the_packages_and_no_other_top_level_name(source, wheel):
    packed = contents(wheel)
    assert missing_files(source, packed) == set()
    assert {name.partition("/")[0] for name in packed} == {"election_bench"}
    assert [name for name in packed if name.startswith("election_bench/bench/tools/")] == []
    with ZipFile(wheel) as archive:
        (listed,) = [name for name in archive.namelist() if name.endswith("/top_level.txt")]
        assert archive.read(listed).split() == [b"election_bench"]


def test_the_source_files_are_those_of_the_checkout(source, wheel):
    expected = {
        packed_name(name): (source / name).read_bytes() for name in list_shipped(source) if name.endswith(".py")
    }
    assert {name: data for name, data in contents(wheel).items() if name.endswith(".py")} == expected


def test_what_an_earlier_build_left_is_not_packed(source, wheel, build_tools, tmp_path):
    copy = shutil.copytree(source, tmp_path / "source")
    for package in ("bench", "election_bench/bench"):
        (copy / "build" / "lib" / package).mkdir(parents=True)
        (copy / "build" / "lib" / package / "deleted.py").touch()
    assert contents(build_wheel(copy, tmp_path, build_tools)).keys() == contents(wheel).keys()


def test_a_wheel_without_one_data_file_fails_both_checks(source, wheel, tmp_path):
    removed = "election_bench/bench/play/game.html"
    damaged = tmp_path / wheel.name
    with ZipFile(wheel) as whole, ZipFile(damaged, "w") as archive:
        for name in whole.namelist():
            if name != removed:
                archive.writestr(name, whole.read(name))
    assert missing_files(source, contents(damaged)) == {removed}
    with pytest.raises(AssertionError, match=r"game\.html"):
        check_command(install([damaged], tmp_path / "env"), "play -o game", tmp_path)


def test_a_git_url_installs_the_same_files_as_the_sdist(source, wheel, build_tools, tmp_path):
    assert contents(build_wheel(f"git+{source.as_uri()}", tmp_path, build_tools)) == contents(wheel)


def test_links_in_the_installed_manual_work(installed):
    pages = [*site_packages(installed).rglob("*.md")]
    links = [(page, link) for page in pages for link in re.findall(r"\]\(([^)#:]+)[)#]", page.read_text())]
    assert len(links) > 100
    assert [(page.name, link) for page, link in links if not (page.parent / link).exists()] == []


def test_an_installation_searches_for_no_added_algorithm(installed, tmp_path, monkeypatch):
    (tmp_path / "lcr.py").write_text((ROOT / "bench/docs/programs/lcr.py").read_text())
    monkeypatch.setenv(DIRECTORY_VARIABLE, str(tmp_path))
    listed = check(installed / "bin" / "election-bench", "list", "algorithms", cwd=tmp_path)
    assert ("bully" in listed, "lcr" in listed) == (True, False)


def test_every_command_runs_in_an_empty_directory(installed, tmp_path):
    assert {words.split()[0] for words in COMMANDS} | {"live"} == cli.commands.keys()
    # `try` mostly waits, so the others run meanwhile
    with ThreadPoolExecutor() as pool:
        trying = pool.submit(check_command, installed, TRY, tmp_path)
        for words in COMMANDS:
            if words != TRY:
                check_command(installed, words, tmp_path)
        trying.result()
    assert "results/systems" in (tmp_path / "simulated" / "report.html").read_text()


@pytest.mark.parametrize("words", ["live -a raft -n 3 --no-browser", "play --no-browser"])
def test_pages_are_served(installed, words, tmp_path):
    with start(installed, words, tmp_path) as process:
        try:
            address = next(found[0] for line in process.stdout if (found := re.search(r"http://127\.0\.0\.1\S+", line)))
            with urlopen(address, timeout=60) as response:
                assert b"<script" in response.read()
        finally:
            process.terminate()
            process.communicate()


def run_installed(installed, words, directory):
    """Run a command that must succeed, and return what it prints."""
    with start(installed, words, directory) as process:
        output, _ = process.communicate()
    assert process.returncode == 0, f"{words}\n{output}"
    return output


def verdicts(run):
    return {row["verdict"] for row in rows(run)}


def test_the_manuals_workflow_gates_a_project_that_holds_the_wheel(wheel, tmp_path):
    need("bash")
    page = (ROOT / "bench/docs/gate.md").read_text()
    pip_install, gate, verify = re.findall(r"^ +- run: (.*)", page, re.MULTILINE)
    record = re.findall(r"^\$ (election-bench regress .* --update)$", page, re.MULTILINE)[0]
    project = tmp_path / "project"
    project.mkdir()
    shutil.copy(wheel, project)
    algorithm = Path(shutil.copy(ROOT / "bench/docs/programs/lcr.py", project))
    home = install(project.glob(pip_install.removeprefix("pip install ")), tmp_path / "env")
    path = f"{home / 'bin'}{os.pathsep}{os.environ['PATH']}"
    environment = os.environ | {"PATH": path, "CI": "true", "GITHUB_STEP_SUMMARY": "summary.md"}

    def run_step(command):
        return subprocess.run(["bash", "-c", command], cwd=project, env=environment, check=False).returncode

    assert [run_step(command) for command in (record, gate, verify)] == [0, 0, 0]
    announce = "self.send(NEXT, Leader(self.id))"
    algorithm.write_text(algorithm.read_text().replace(announce, f"{announce}; self.send(NEXT, Token(0))"))
    assert run_step(f"{gate} --exitfirst") == 1
    assert re.findall("PASS|FAIL", (project / "summary.md").read_text()) == ["PASS", "FAIL"]


def test_the_module_is_the_command(installed, tmp_path):
    usage = check(installed / "bin" / "python", "-m", "election_bench", "--help", cwd=tmp_path)
    assert "-m election_bench" in usage.splitlines()[0]


def test_a_type_checker_sees_the_types(installed, tmp_path):
    (tmp_path / "typed.py").write_text(TYPED)
    python = installed / "bin" / "python"
    said = check(sys.executable, "-m", "mypy", "--strict", "--python-executable", python, "typed.py", cwd=tmp_path)
    assert re.findall(r'Revealed type is "(?:[\w.]+\.)?(.*)"', said) == ["Results", "int", "int"]


def build_other_wheel(directory):
    """Build another distribution that has the package `algorithms`, with a `model` of its own."""
    info = "sorting-1.0.dist-info"
    files = {
        "algorithms/__init__.py": "from algorithms.model import sort\n",
        "algorithms/model.py": "sort = sorted\n",
        f"{info}/METADATA": "Metadata-Version: 2.1\nName: sorting\nVersion: 1.0\n",
        f"{info}/WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
    }
    files[f"{info}/RECORD"] = "".join(f"{name},,\n" for name in [*files, f"{info}/RECORD"])
    wheel = directory / "sorting-1.0-py3-none-any.whl"
    with ZipFile(wheel, "w") as archive:
        for name, text in files.items():
            archive.writestr(name, text)
    return wheel


@pytest.mark.parametrize("order", [1, -1], ids=["installed before", "installed after"])
def test_it_works_beside_another_distribution_with_algorithms(wheel, tmp_path, order):
    home = install([build_other_wheel(tmp_path), wheel][::order], tmp_path / "env")
    for imports in ("algorithms", "algorithms, election_bench", "election_bench, algorithms"):
        code = f"import {imports}; print(*algorithms.sort('ba'))"
        assert check(home / "bin" / "python", "-c", code, cwd=tmp_path) == "a b\n"
    copy = (ROOT / "algorithms/complete/bully.py").read_text()
    (tmp_path / "mine.py").write_text(f"{copy}\nfrom algorithms import sort\n")
    run_installed(home, "run -a mine.py,raft -n 3 -f none -t 1 --delta 50ms --no-report -o real", tmp_path)
    assert verdicts(tmp_path / "real") == {"elected"}


def test_it_resumes_a_run_of_the_checkout(installed, tmp_path):
    shutil.copy(ROOT / "bench/docs/programs/lcr.py", tmp_path)
    words = "run -e simulate -a lcr.py,ring -n 4 -f none -t 3 --no-report -o begun"
    bench(*words.split(), cwd=tmp_path)
    trials = tmp_path / "begun" / "trials.csv"
    whole = trials.read_text()
    trials.write_text("".join(whole.splitlines(keepends=True)[:3]))
    run_installed(installed, "run --resume -a lcr.py,ring --no-report -o begun", tmp_path)
    assert sorted(trials.read_text().splitlines()) == sorted(whole.splitlines())


@pytest.mark.parametrize("engine", ["simulate", "hosts"])
def test_a_fresh_dask_cluster_runs_its_tasks(installed, engine, tmp_path):
    shutil.copy(ROOT / "algorithms/ring/chang_roberts.py", tmp_path / "mine.py")
    known = tmp_path / "address.json"
    with ExitStack() as stack:

        def start_dask(name, *words):
            # The checkout must not be on their path
            options = {"python": installed / "bin" / "python", "source": tmp_path / name}
            words += ("--scheduler-file", str(known))
            stack.enter_context(dask_cluster.start(tmp_path / name, *words, **options))

        start_dask("scheduler", "scheduler", "--host", "127.0.0.1", "--port", "0")
        wait_until(lambda: known.exists() and known.stat().st_size, "Dask")
        for host in HOSTS:
            start_dask(host, "worker", "--host", host, "--no-nanny", "--nthreads", "1", *dask_cluster.AS_HOST)
        dask_cluster.await_workers(tmp_path, HOSTS)
        address = json.loads(known.read_text())["address"]
        words = f"run -e {engine} --cluster {address} -a mine.py,ring -n 3 -f none -t 2 --delta 50ms --no-report -o out"
        run_installed(installed, words, tmp_path)
    assert verdicts(tmp_path / "out") == {"elected"}


@pytest.mark.parametrize(("library", "adapter"), [("pysyncobj", "pysyncobj"), ("kubernetes", "kubernetes-lease")])
def test_the_servers_that_are_our_own_modules_start(installed, library, adapter, tmp_path):
    pytest.importorskip(library, reason="make setup-all")
    if library == "kubernetes":
        need("etcd")
    run_installed(installed, f"run -a {adapter} -n 3 -f none -t 1 --no-report -o out", tmp_path)
    assert verdicts(tmp_path / "out") == {"elected"}
