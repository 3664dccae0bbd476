"""No file that users pass on names their home directory, and its commands work where the run was started."""

import html
import json
import os
import re
import shutil
import subprocess
import sys
import zlib
from base64 import b64decode
from contextlib import suppress
from pathlib import Path

import pytest
from matplotlib.text import Text

from bench import api
from bench.report.export import export
from bench.report.page.html_report import build_report
from bench.report.plots.paper import write_paper
from bench.report.table.query import Question
from tests.helpers.commands import bench
from tests.helpers.figures import draw_only
from tests.helpers.nightly import parametrize

PRIVATE = "hush"  # so short that a wrapped line would not hide it
FOR_REPLAY = ("trials.csv", "manifest.json")
MINE = """
from election_bench import Announcement, Model, Node, parameter


class Won(Announcement, frozen=True):
    id: int


class Mine(Node):
    model = Model(topology="complete", timing="asynchronous", channels="reliable",
                  failures="none", knows=("neighbours",), start="all")
    messages = (Won,)
    label = 'The "fast" one\\'s <a>'
    file = parameter("none", "a file", "what it reads", str)

    def on_start(self):
        self.source = __file__
        if self.id > max(self.ports):
            self.elect(self.id)
            self.broadcast(Won(self.id))

    def on_won(self, port, msg):
        self.elect(msg.id)
"""
CRASHING = MINE.replace("Mine", "Crashing").replace("self.elect(msg.id)", "open(__file__ + '.gone')")
SMALL = 'engine = "simulate"\nnodes = [3, 4]\ntrials = 1\nfaults = "none"\n'


@pytest.fixture(scope="module")
def start(tmp_path_factory):
    """A directory outside the home directory, in which a run of files from there was started."""
    top = tmp_path_factory.mktemp("paths").resolve()
    home = top / PRIVATE
    matrix = "site,a,b\na,1,30\nb,30,1\n"
    files = {"mine.py": MINE, "crashing.py": CRASHING.replace("label", "unused"), "small.toml": SMALL}
    files |= {"near.csv": matrix, "far.csv": matrix.replace("30", "90")}
    home.mkdir()
    for name, text in files.items():
        (home / name).write_text(text)
    start = top / "job"
    start.mkdir()
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("HOME", str(home))
        words = ["--profile", f"{home}/small.toml", "-a", f"~/mine.py,{home}/crashing.py:Crashing"]
        words += ["--latency", f"{home}/near.csv,../{PRIVATE}/far.csv", "--param", f"Mine.file={home}/far.csv"]
        bench("run", *words, "-o", f"{home}/run", "--markdown", "run.md", "--no-report", cwd=start, code=1)
        yield start


@pytest.fixture
def run(start):
    return start.with_name(PRIVATE) / "run"


@pytest.fixture
def drawn(monkeypatch):
    """The texts that figures draw, which no search finds in a PNG or a PDF."""
    texts = set()
    draw = Text.draw
    monkeypatch.setattr(Text, "draw", lambda text, renderer: (texts.add(text.get_text()), draw(text, renderer)))
    monkeypatch.setattr("bench.report.plots.render.is_fork_safe", lambda: False)
    return texts


def unpack(data: bytes) -> bytes:
    """Return a file together with the players that are packed into it."""
    for packed in re.findall(rb"[\w+/]{40,}={0,2}", data):
        with suppress(ValueError, zlib.error):
            data += zlib.decompress(b64decode(packed), zlib.MAX_WBITS | 32)
    return data


def find_leaks(folder: Path) -> list[str]:
    files = [it for it in folder.rglob("*") if it.is_file() and it.name not in FOR_REPLAY and it.suffix != ".gz"]
    assert files
    leaks = []
    for file in files:
        content = f"{file.relative_to(folder)}\n".encode() + unpack(file.read_bytes())
        leaks += [f"{file.name}: {it}" for it in re.findall(rb".{0,40}\b%b\b.{0,20}" % PRIVATE.encode(), content)]
    return leaks


def find_crash(run: Path) -> str:
    trials = api.read(run).trials
    return str(trials.loc[trials["error"] != "", "trial"].min())


@parametrize("is_whole", [False], nightly=[True])
def test_the_files_of_a_run_name_no_home_directory(start, run, drawn, monkeypatch, is_whole):
    if is_whole:
        write_paper(api.read(run))
    else:
        draw_only(monkeypatch, "messages_by_n")
    page = build_report(run).read_text()
    exports = [start / f"export.{suffix}" for suffix in ("csv", "md", "tex", "svg", "png")]
    export([run], Question("latency", "latency", "median", {}), exports, None)
    assert find_leaks(run) + find_leaks(start) == []
    assert any("~/near.csv" in text for text in drawn)
    assert [text for text in drawn if PRIVATE in text] == []
    # The page marks the curves of an algorithm by the key of its player
    assert {*re.findall('data-a="(.*?)"', page)} == {*re.findall(r'<option value="(~.*?)"', page)} != set()
    assert all(PRIVATE in (run / name).read_text() for name in FOR_REPLAY)


def test_a_label_with_quotes_is_a_tooltip_and_no_link(run, tmp_path):
    export([run], Question("messages", "n", "median", {}), [tmp_path / "plot.svg"], None)
    svg = (tmp_path / "plot.svg").read_text()
    assert "<a " not in svg
    assert """<title>The "fast" one's <a>""" in html.unescape(svg)


@pytest.mark.nightly
def test_the_commands_of_a_page_work_where_the_run_was_started(start, run, tmp_path, no_figures):
    page = build_report(run).read_text()  # from another directory
    commands = {html.unescape(it) for it in re.findall(r"(?:<code>|inspect: )([^<]*election[-_]bench [^<]*)", page)}
    assert {re.search(r"bench (\w+)", it)[1] for it in commands} == {"run", "report", "trace"}
    path = os.pathsep.join([os.path.dirname(sys.executable), os.environ["PATH"]])
    for command in commands:
        assert not re.search(r"(^|[ '=,])/", command)
        if " report " in command:  # which would only draw the figures again
            command += f" --export {tmp_path}/table.csv"
        if " run " in command:
            command += f" --no-report -o {tmp_path}/again"
        done = subprocess.run(
            command, shell=True, cwd=start, env=os.environ | {"PATH": path}, capture_output=True, check=False
        )
        assert done.returncode == (" run " in command), (command, done.stderr)
    assert len(api.read(tmp_path / "again").trials) == len(api.read(run).trials)


@pytest.mark.parametrize("suffix", ["txt", "html", "svg", "json", "log"])
def test_a_trace_names_no_home_directory(run, tmp_path, suffix):
    bench("trace", str(run), find_crash(run), "-o", f"trace.{suffix}", cwd=tmp_path)
    assert find_leaks(tmp_path) == []


def test_the_terminal_keeps_the_paths(run, tmp_path):
    assert f"{run.parent}/crashing.py" in bench("trace", str(run), find_crash(run), cwd=tmp_path).stdout


def test_a_counterexample_and_a_game_name_no_home_directory(run, tmp_path):
    bench("verify", "-a", "~/crashing.py", "-n", "2", "--timelines", "0", "--out", "found", cwd=tmp_path, code=1)
    bench("play", "~/crashing.py", "-n", "2", "--crashes", "0", "-o", "game.html", cwd=tmp_path)
    assert find_leaks(tmp_path) == []


def test_a_comparison_names_no_home_directory(run, tmp_path):
    copy = shutil.copytree(run, run.with_name("copy"))
    done = bench("compare", str(copy), str(run), "--markdown", "-o", "ratios.svg", cwd=tmp_path)
    (tmp_path / "comment.md").write_text(done.stdout)
    assert "~/run" in done.stdout
    assert find_leaks(tmp_path) == []


def test_a_plot_and_a_table_in_python_name_no_home_directory(run, drawn):
    results = api.read(run)
    axes = api.plot(results, "latency", "latency")
    axes.figure.draw_without_rendering()
    api.draw(results, api.figures(results)[0]).draw_without_rendering()
    frame = api.table(results, "latency", "latency")
    assert PRIVATE not in " ".join([*drawn, frame.to_csv(), frame.attrs["caption"]])
    assert {*frame["latency"]} == {"~/near.csv", "~/far.csv"}


def test_an_older_run_from_another_machine_names_no_home_directory(run, tmp_path, no_figures):
    copy = tmp_path / "results" / "theirs"
    copy.mkdir(parents=True)
    for name in (*FOR_REPLAY, "kinds.csv"):
        text = (run / name).read_text().replace(f"../{PRIVATE}", str(run.parent))
        (copy / name).write_text(text.replace(str(run.parent), f"/Users/{PRIVATE}"))
    manifest = json.loads((copy / "manifest.json").read_text())
    del manifest["started_in"]
    (copy / "manifest.json").write_text(json.dumps(manifest))
    assert " report results/theirs<" in build_report(copy).read_text()
    assert find_leaks(copy) == []
