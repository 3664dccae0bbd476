"""A path in a shared file is spelled from where the run was started, and never through the home directory."""

import sys
from pathlib import Path

import pytest

from bench._support.shared_paths import Viewpoint, share_text, sharing
from bench._support.shell_commands import format_command, format_program
from bench.runs.storage.rerun_commands import format_again


@pytest.fixture(autouse=True)
def top(tmp_path, monkeypatch):
    top = tmp_path.resolve()
    for name in ("o'home dir/thesis", "o'home dir/work", "data", "job"):
        (top / name).mkdir(parents=True)
    (top / "data/b.py").touch()
    (top / "link").symlink_to("o'home dir")
    monkeypatch.setenv("HOME", str(top / "o'home dir"))
    monkeypatch.setattr(sys, "argv", ["election-bench"])
    return top


@pytest.mark.parametrize(
    ("start", "text", "shared"),
    [
        ("job", "{top}/job/mine.py:Mine", "./mine.py:Mine"),
        ("job", "-a {home}/thesis/a.py,{top}/data/b.py", "-a ~/thesis/a.py,../data/b.py"),
        ("job", "-a{home}/a.py file={home}/my data/x.csv", "-a~/a.py file=~/my data/x.csv"),
        ("job", "not in {home}.", "not in ~."),
        ("job", "delay:{top}/link/ping.txt", "delay:~/ping.txt"),
        ("", "{home}/thesis/a.py", "~/thesis/a.py"),
        ("o'home dir/work", "{home}/thesis/a.py", "../thesis/a.py"),
        ("o'home dir/work", "{home}/work/gone/a.py", "gone/a.py"),
        ("job", "sqlite:///{home}/votes.db", "sqlite:///~/votes.db"),
        ("job", "file://{home}/a.py", "file://~/a.py"),
        ("job", "../o'home dir/thesis/a.py", "~/thesis/a.py"),
    ],
)
def test_a_path_is_spelled_from_the_start(top, start, text, shared):
    with sharing(Viewpoint(top / start)):
        assert share_text(text.format(top=top, home=Path.home())) == shared
        assert share_text(shared) == shared


@pytest.mark.parametrize("text", ["/v3/kv/put", "/leader", "0-1/1-2", "https://example.org/tmp/a", "ms/s", r"a\b"])
def test_what_is_no_path_stays(text):
    assert share_text(text) == text


@pytest.mark.parametrize("text", ["/etc/leader,/home/nobody-here,/run/lock", "/dev/null", "sqlite:///votes.db"])
def test_a_value_that_names_no_file_of_the_user_stays(top, text):
    with sharing(Viewpoint(top / "job", (f"{top}/data/b.py",))):
        assert share_text(text) == text


def test_paths_of_another_machine_keep_what_tells_them_apart(top):
    named = ("/Users/Al Bo/v1/mine.py", "/Users/Al Bo/v2/mine.py", r"C:\Users\al\sites.csv")
    with sharing(Viewpoint(top, named)):
        shared = share_text(", ".join([*named, "/Users/Al Bo/log.txt"]))
    assert shared == "…/v1/mine.py, …/v2/mine.py, …/sites.csv, …/log.txt"


@pytest.mark.parametrize(
    ("program", "typed"),
    [
        ("{top}/job/env/eb", "env/eb"),
        ("{top}/data/eb", "../data/eb"),
        ("{home}/my env/eb", "~/'my env/eb'"),
        ("/private-tools/eb", "eb"),
    ],
)
def test_the_program_is_spelled_from_the_start(top, program, typed):
    with sharing(Viewpoint(top / "job")):
        assert format_program(program.format(top=top, home=Path.home())) == typed


@pytest.mark.parametrize("out", ["-o run", "-orun", "--out run", "--out=run --resume"])
def test_a_repeated_command_writes_another_run(top, out):
    stored = format_command("run", "-a", Path.home() / "a.py") + f" {out} -n 3"
    with sharing(Viewpoint(top / "job")):
        assert format_again(stored) == "election-bench run -a '~/a.py' -n 3"


def test_a_repeated_call_writes_another_run(top):
    stored = f"import election_bench as eb; eb.run(algorithms={[str(Path.home() / 'a.py')]}, out='run')"
    with sharing(Viewpoint(top / "job")):
        assert format_again(stored) == "import election_bench as eb; eb.run(algorithms=['~/a.py'])"
