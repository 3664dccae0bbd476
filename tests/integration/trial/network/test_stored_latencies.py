"""A run keeps the latencies that its file held when it began."""

import json

from bench.runs.storage.reader import read_rows
from tests.helpers.commands import bench
from tests.helpers.latency_files import save
from tests.helpers.nightly import parametrize


@parametrize("engine", ["simulate"], nightly=["processes"])
def test_a_run_goes_on_with_what_its_file_held(tmp_path, engine):
    save(tmp_path, "40\n" * 10)
    words = ("-e", engine, "-a", "chang_roberts", "-n", "3", "-f", "none", "-t", "2", "--latency", "ping.txt")
    bench("run", "--profile", "pipes", *words, "-o", "run", "--no-report", cwd=tmp_path)
    manifest, table = tmp_path / "run/manifest.json", tmp_path / "run/trials.csv"
    manifest.write_text(json.dumps(json.loads(manifest.read_text()) | {"finished": False}))
    table.write_text("".join(table.read_text().splitlines(True)[:2]))
    save(tmp_path, "0\n" * 10)
    assert "'ping.txt' has changed" in bench("run", "--resume", "-o", "run", "--no-report", cwd=tmp_path).stderr
    assert read_rows(tmp_path / "run")[1].elect_s >= 3 * 0.02
    (tmp_path / "ping.txt").unlink()
    assert "elected" in bench("replay", "run", "1", cwd=tmp_path).stdout
