"""`verify` samples more nodes than it searches, and its counterexamples show every effect."""

from tests.helpers import announcing_leader as leader
from tests.helpers.commands import bench

HEAD = """
from election_bench import Message, Model, Node


class Hello(Message, frozen=True):
    id: int


class Mine(Node):
    model = Model("complete", "asynchronous", "reliable", "none", knows=("neighbours",), start="all", safety="ever")
    messages = (Hello,)
"""
WAITS_FOR_TWO = """
    def init(self):
        self.heard = {self.id}

    def on_start(self):
        self.broadcast(Hello(self.id))

    def on_hello(self, port, msg):
        self.heard.add(msg.id)
        if len(self.heard) == 3:
            self.elect(max(self.heard))
"""
HANDS_OVER = """
    record = Hello

    def on_start(self):
        if self.id > max(self.ports):
            self.elect(self.id, 1)
            self.set_timer("shift", 3)

    def on_timeout(self, name):
        self.doubt()
        self.broadcast(Hello(self.id))
        self.save(Hello(0))

    def on_hello(self, port, msg):
        self.elect(self.id, 1)
"""


def verify(folder, source, *flags, code):
    (folder / "mine.py").write_text(source)
    return bench("verify", "-a", "mine.py", "--crashes", "0", *flags, cwd=folder, code=code).stdout


def test_a_bug_that_needs_four_nodes_fails_unless_a_size_is_given(tmp_path):
    said = verify(tmp_path, HEAD + WAITS_FOR_TWO, code=1)
    assert said.splitlines()[-1].startswith("FAIL: among 4 nodes, ")
    assert "no violation" not in said
    assert "walks among" not in verify(tmp_path, HEAD + WAITS_FOR_TWO, "-n", "3", code=0)


def test_a_pass_names_the_further_sizes(tmp_path):
    repaired = WAITS_FOR_TWO.replace("== 3", "> len(self.ports)")
    assert verify(tmp_path, HEAD + repaired, code=0).endswith("nor in random walks among 4 and 5 nodes\n")


def test_a_step_shows_its_effects_in_their_order(tmp_path):
    said = verify(tmp_path, HEAD + HANDS_OVER, "-n", "2", code=1)
    assert "shift timer; no longer follows 2; sends Hello(id=2) to 1; saves Hello(id=0)\n" in said


def test_a_repeated_announcement_is_no_disagreement(tmp_path):
    said = verify(
        tmp_path, leader.SOURCE.replace(*leader.REPEATS), "-n", "2", "--hunt", "1", "--timelines", "1", code=1
    )
    assert "all nodes agree on a leader, but messages never stop (mostly Won)" in said.splitlines()[-1]
