"""Loading: each folder's files find their own neighbours, and what goes wrong in a user's file names its line."""

import sys
from pathlib import Path

import pytest

from algorithms.complete.bully import Bully
from bench.api import format_option
from bench.engines.simulate.run_trial import Simulate
from bench.trial.measure_row import make_row
from bench.trial.resolve import refresh
from bench.trial.scenario import Scenario, find_algorithm, load_class
from tests.helpers.commands import run_command
from tests.helpers.nodes import Doubled

RING = """from election_bench import NEXT, Message, Model, Node, Port
{}

class Token(Message, frozen=True):
    id: int


class MyRing(Node):
    model = Model(topology="unidirectional ring", timing="asynchronous", channels="reliable", failures="none")
    messages = (Token,)

    def on_start(self) -> None:
        self.send(NEXT, Token(self.id))

    def on_token(self, port: Port, msg: Token) -> None:
        if msg.id == self.id:
            self.elect(self.id)
            self.send(NEXT, Token(-self.id))
        elif msg.id < 0:
            if self.leader is None:
                self.elect(-msg.id)
                self.send(NEXT, msg)
        elif better(msg.id, self.id):
            self.send(NEXT, msg)
"""


def find_leader(algorithm: str) -> int | None:
    scenario = Scenario(algorithm=algorithm, ids=(2, 1, 3), seed=1, delta=0.001, horizon=1.0)
    return make_row(Simulate().run(scenario), scenario, "", 0, 0, "simulate")[0].leader


@pytest.mark.parametrize(
    "way",
    [
        "from helper import better",
        "import helper; better = helper.better",
        "from tools.helper import better",
        "import importlib; better = importlib.import_module('helper').better",
        "from importlib import import_module; better = import_module('tools.helper').better",
    ],
)
def test_each_folder_has_its_own_helper(tmp_path: Path, way: str) -> None:
    for folder, sign in (("ann", ">"), ("bob", "<")):
        (tmp_path / folder / "tools").mkdir(parents=True)
        (tmp_path / folder / "ring.py").write_text(RING.format(way))
        (tmp_path / folder / "sign.py").write_text(f"def better(a, b): return a {sign} b")
        for helper in ("helper.py", "tools/helper.py"):
            (tmp_path / folder / helper).write_text("from sign import better")
    assert [find_leader(f"{tmp_path}/{folder}/ring.py:MyRing") for folder in ("ann", "bob", "ann")] == [3, 1, 3]


def test_a_file_that_changed_between_two_cells_is_loaded_again(tmp_path: Path) -> None:
    algorithm, helper = f"{tmp_path}/ring.py:MyRing", tmp_path / "helper.py"
    (tmp_path / "ring.py").write_text(RING.format("from helper import better"))
    leaders = []
    for sign in "><":
        helper.write_text(f"def better(a, b): return a {sign} b")
        refresh()
        leaders += [find_leader(algorithm), find_leader(algorithm)]
    assert leaders == [3, 3, 1, 1]


def test_a_class_can_be_given_instead_of_its_name() -> None:
    assert format_option([Bully, "ring", Doubled]) == "bully,ring,tests.helpers.nodes:Doubled"


RIGHT = RING.format("better = int.__gt__")
WRONG = [  # what the file contains instead of some words, and what is said
    ((", Port\n", "\n"), "line 15: name 'Port' is not defined; write: from election_bench import Port"),
    (("id: int", "id: Id"), "line 5: name 'Id' is not defined; write: from election_bench import Id"),
    (("id: int", "id: 'Id'"), "ring.py: a field of Token: name 'Id' is not defined; write: from election_bench import"),
    (("(Token,)", "(Token,)\n    rounds: Count = 1"), "line 11: name 'Count' is not defined"),
    (("better = int.__gt__", "import sys; sys.exit()"), "line 2: it exits on import; put that under: if __name__"),
    (("int.__gt__", "{}['gt']"), "line 2: KeyError: 'gt'"),
    (("int.__gt__", "1 / 0"), "line 2: ZeroDivisionError: division by zero"),
    (("better = int.__gt__", "assert False"), "line 2: AssertionError"),
    (("better = int.__gt__", "import numpyy"), "line 2: No module named 'numpyy'; install it"),
    (("int.__gt__", "("), "line 2: '(' was never closed"),
    (("on_start", "onStart"), "MyRing.onStart handles no event and none of its messages; write on_start"),
    (("on_token", "on_tokn"), "MyRing.on_tokn handles no event and none of its messages; write on_token"),
    (("def on_start(self)", "def __init__(self)"), "MyRing.__init__ hides that of Node; write init(self) instead"),
    (("def on_start", "async def on_start"), "MyRing.on_start would never run, because it contains yield or is async"),
    (("self.send(NEXT, Token(self.id))", "yield self.send(NEXT, Token(self.id))"), "MyRing.on_start would never run"),
    (("(Token,)", "(Token)"), "MyRing.messages is not a tuple; write (Token,) with a comma"),
    (("unidirectional ring", "ring"), "line 9: topology cannot be 'ring'; choose from unidirectional ring, "),
    (("MyRing(Node)", "MyRing"), "is no subclass of Node"),
    (("    model = Model", "    modell = Model"), "declares no system model; add: model = Model(...)"),
    (("MyRing", "Ring"), "has no class 'MyRing'; it has Ring"),
]


@pytest.mark.parametrize(("change", "says"), WRONG, ids=[says for _, says in WRONG])
def test_a_mistake_in_a_file_is_told_with_its_line(tmp_path: Path, change: tuple[str, str], says: str) -> None:
    assert change[0] in RIGHT
    (tmp_path / "ring.py").write_text(RIGHT.replace(*change))
    with pytest.raises(ValueError, match="ring") as error:
        find_algorithm(f"{tmp_path}/ring.py:MyRing")
    assert says in str(error.value)
    assert "\n" not in str(error.value)


@pytest.mark.skipif(sys.version_info < (3, 14), reason="Python reads annotations at once until 3.13")
def test_an_annotation_may_name_what_comes_later_or_is_imported_for_type_checkers(tmp_path: Path) -> None:
    checked = "from typing import TYPE_CHECKING\nif TYPE_CHECKING: from fractions import Fraction"
    later = "    def share(self, of: Later) -> Fraction: ...\n\n    def on_start"
    text = RIGHT.replace("better = int.__gt__", f"{checked}\nbetter = int.__gt__").replace("    def on_start", later)
    (tmp_path / "ring.py").write_text(f"{text}\n\nclass Later: ...\n")
    assert find_leader(f"{tmp_path}/ring.py:MyRing") == 3


def test_a_missing_file_or_module_is_told_by_its_name(tmp_path: Path) -> None:
    for name, says in (
        (f"{tmp_path}/ring.py:MyRing", "there is no file"),
        ("lab.ring:MyRing", "No module named 'lab'; write path/to/lab/ring.py:MyRing"),
        ("__main__:MyRing", "other processes cannot see a class in a notebook's cell"),
    ):
        with pytest.raises(ValueError, match=r"cannot load|there is no file") as error:
            load_class(name)
        assert says in str(error.value)


@pytest.mark.parametrize("command", ["trace -e simulate", "verify --initiators all"])
def test_a_handler_that_ends_python_ends_no_command(tmp_path: Path, command: str) -> None:
    (tmp_path / "ring.py").write_text(RIGHT.replace("self.elect(self.id)", "raise SystemExit(0)"))
    done = run_command("election-bench", *command.split(), "-a", "ring.py:MyRing", "-n", "3", cwd=tmp_path)
    assert done.returncode == 1
    assert "raised SystemExit: 0" in done.stdout + done.stderr


@pytest.mark.parametrize(
    ("name", "data", "says"),
    [
        ("lab.ipynb", b"{}", "lab.ipynb is a notebook; save its code as a .py file"),
        ("lab.zip", b"PK", "lab.zip is an archive; unpack it, and name the .py file in it"),
        ("lab.pdf", b"%PDF", "lab.pdf is a document; save its code as a .py file"),
        ("lab", b"", "lab does not end in .py; if it is a file of Python, rename it to .*lab.py"),
        ("lab.txt", b"", "lab.txt does not end in .py"),
        ("labs", None, "labs is a folder; name a file in it, such as .*labs/elect.py"),
        ("zipped.py", b"PK\x03\x04\0", "cannot contain null bytes"),
    ],
)
def test_what_is_handed_in_instead_of_python_is_named(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, name: str, data: bytes | None, says: str
) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "lab.py").write_text("raise SystemError('this file was not named')")
    path = tmp_path / name
    if data is None:
        path.mkdir()
    else:
        path.write_bytes(data)
    with pytest.raises(ValueError, match=says):
        load_class(f"{name}:MyRing")


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "cp1252"])
def test_a_file_of_python_is_read_however_an_editor_saved_it(tmp_path: Path, encoding: str) -> None:
    path = tmp_path / f"{encoding}.py"
    source = RING.format("better = int.__gt__") + "\nassert ord('€') == 0x20AC  # café\n"
    path.write_text(source.replace("\n", "\r\n"), encoding=encoding)
    assert find_leader(f"{path}:MyRing") == 3
