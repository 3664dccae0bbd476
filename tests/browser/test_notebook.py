"""Edit, reload, run and plot, again and again in one real Jupyter kernel."""

import os

import pytest

from tests.helpers.nightly import parametrize
from tests.helpers.projects import CALLER

SET_UP = """
import importlib, pathlib, warnings
import election_bench as eb
import call
warnings.simplefilter("error", eb.ElectionBenchWarning)
"""
EDIT = """
file = pathlib.Path("call.py")
file.write_text(file.read_text().replace("return 0", "return 0 + 1"))
"""
RUN_AND_PLOT = """
run = eb.run(profile="pipes", algorithms=call.Caller, nodes="2,3", faults="none", trials=2, engine={!r}, delta="50ms")
ax = eb.plot(run, "messages", x="n", algorithm=call.Caller)
print(*map(int, ax.lines[0].get_ydata()))
"""


@pytest.fixture
def execute(tmp_path):
    """A function that runs a cell, and returns what it printed and how many pictures it showed."""
    kernels = pytest.importorskip("jupyter_client.manager", reason="make test-browser installs a Jupyter kernel")

    (tmp_path / "call.py").write_text(CALLER.format("def copies(): return 0"))
    manager, client = kernels.start_new_kernel(
        cwd=tmp_path, env=os.environ | {"IPYTHONDIR": str(tmp_path / ".ipython")}
    )

    def run_cell(code):
        outputs = []
        reply = client.execute_interactive(code, output_hook=lambda it: outputs.append(it["content"]), timeout=120)
        assert reply["content"]["status"] == "ok", reply["content"]
        printed = "".join(it.get("text", "") for it in outputs)
        return printed, sum("image/png" in it.get("data", {}) for it in outputs)

    yield run_cell
    client.stop_channels()
    manager.shutdown_kernel(now=True)


@parametrize(("engine", "is_automatic"), [("processes", False)], nightly=[("simulate", False), ("simulate", True)])
def test_each_edit_is_measured_and_plotted(execute, engine, is_automatic):
    if is_automatic:
        execute("%load_ext autoreload\n%autoreload 2")
    execute(SET_UP)
    for copies in (1, 2, 3):
        execute(EDIT)
        if not is_automatic:
            execute("importlib.reload(call);")
        assert execute(RUN_AND_PLOT.format(engine)) == (f"{2 * copies} {6 * copies}\n", 1)
