"""Follow the main job through its commands: a run on real processes, its rows, its report, `compare` and the gate."""

import csv
import json
import shutil
from statistics import median

import pytest

from bench.report.page.html_report import build_report
from tests.helpers.commands import bench
from tests.helpers.projects import CALLER
from tests.helpers.run_rows import rows

# Neither algorithm has a timer, so a busy machine changes no count
SWEEP = "run --profile pipes -a chang_roberts,ring -n 3,5 -f none,leader-crash -t 3 --ids worst"
SWEEP += " --latency 2ms --delta 1s --no-report"
LINK_DELAY_S = 0.002


def read_counts(run):
    return [(row["algorithm"], row["n"], row["fault"], row["leader"], row["messages"]) for row in rows(run)]


@pytest.fixture(scope="module")
def real(tmp_path_factory):
    folder = tmp_path_factory.mktemp("real") / "run"
    bench(*SWEEP.split(), "-o", str(folder))
    return folder


@pytest.fixture(scope="module")
def simulated(tmp_path_factory):
    folder = tmp_path_factory.mktemp("simulated") / "run"
    bench(*SWEEP.split(), "-e", "simulate", "-o", str(folder))
    return folder


def run_caller(folder, copies):
    """Simulate a user's algorithm that sends each message `copies` times, and return the name of the run."""
    (folder / "call.py").write_text(CALLER.format(f"def copies(): return {copies}"))
    bench(*f"run -a call.py -n 4 -f none -t 8 -e simulate --delta 1s --no-report -o {copies}".split(), cwd=folder)
    return str(copies)


def test_real_processes_send_what_the_theorem_says(real):
    own = [row for row in rows(real) if row["algorithm"] == "chang_roberts"]
    assert len(own) == 12
    for row in own:
        live = int(row["n"]) - (row["fault"] == "leader-crash")
        assert int(row["messages"]) == live * (live + 1) // 2 + live


def test_the_highest_survivor_replaces_a_crashed_leader(real):
    for row in rows(real):
        successor = int(row["n"]) - (row["fault"] == "leader-crash")
        assert (row["verdict"], int(row["leader"]), row["violations"]) == ("elected", successor, "0")


def test_the_stored_tables_agree_and_the_run_is_finished(real):
    kinds = csv.DictReader((real / "kinds.csv").read_text().splitlines())
    assert sum(int(kind["count"]) for kind in kinds) == sum(int(row["messages"]) for row in rows(real))
    assert json.loads((real / "manifest.json").read_text())["finished"]


def test_the_simulator_counts_the_same(real, simulated):
    assert read_counts(simulated) == read_counts(real)


def test_a_simulated_election_takes_one_link_delay_for_each_hop(simulated):
    row = rows(simulated)[0]
    assert (row["algorithm"], row["n"], row["fault"]) == ("chang_roberts", "3", "none")
    # The highest id goes round once, and its announcement to the two others
    assert float(row["elect_s"]) == pytest.approx(3 * LINK_DELAY_S)
    assert float(row["agree_s"]) == pytest.approx(2 * LINK_DELAY_S)


def test_an_export_has_the_medians_of_the_stored_rows(real, tmp_path):
    export = tmp_path / "latency.csv"
    cell = ("--where", "algorithm=ring", "--where", "fault=none")
    bench("report", str(real), "--export", str(export), "--measure", "latency", "--by", "n", *cell)
    exported = {line["n"]: float(line["value"]) for line in csv.DictReader(export.read_text().splitlines())}
    own = [row for row in rows(real) if (row["algorithm"], row["fault"]) == ("ring", "none")]
    latencies = {n: [float(it["elect_s"]) + float(it["agree_s"]) for it in own if it["n"] == n] for n in ("3", "5")}
    assert exported == pytest.approx({n: 1000 * median(seconds) for n, seconds in latencies.items()})  # in ms


@pytest.mark.usefixtures("few_figures")
def test_the_report_plots_the_counts(real, tmp_path):
    run = shutil.copytree(real, tmp_path / "run")
    build_report(run)
    assert "Chang–Roberts, n = 5: 20 messages" in (run / "report.html").read_text()
    assert (run / "figures" / "messages_by_n.png").read_bytes().startswith(b"\x89PNG")


def test_a_stored_trial_can_be_traced(real):
    lines = bench("trace", str(real), "0").stdout.splitlines()
    assert sum(" sends " in line for line in lines) == int(rows(real)[0]["sent"])


def test_a_run_that_was_cut_off_resumes_to_the_same_rows(simulated, tmp_path):
    table = shutil.copytree(simulated, tmp_path / "run") / "trials.csv"
    whole = table.read_bytes()
    table.write_bytes(whole[: len(whole) // 2])
    bench("run", "--resume", "--no-report", "-o", str(table.parent))
    assert table.read_bytes() == whole


def test_compare_fails_for_more_messages(tmp_path):
    once, twice = run_caller(tmp_path, 1), run_caller(tmp_path, 2)
    assert bench("compare", once, twice, cwd=tmp_path, code=1).stdout.splitlines()[-1].startswith("FAIL")


def test_the_gate_fails_an_algorithm_that_elects_two_leaders():
    verdict = bench("regress", "-a", "tests.helpers.nodes:TwoLeaders", "-x", code=1).stdout.splitlines()[-1]
    assert verdict.startswith("FAIL")


def test_two_leaders_fail_the_run(tmp_path):
    sweep = "run -a tests.helpers.nodes:TwoLeaders -n 3 -f none -t 1 -e simulate --delta 1s --no-report"
    bench(*sweep.split(), "-o", str(tmp_path), code=1)
    assert int(rows(tmp_path)[0]["violations"]) > 0


def test_bad_input_gets_one_line_and_writes_nothing(tmp_path):
    (line,) = bench("run", "-f", "leder-crash", cwd=tmp_path, code=2).stderr.splitlines()
    assert "leader-crash" in line
    assert list(tmp_path.iterdir()) == []
