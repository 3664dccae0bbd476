"""What `run --markdown` appends."""

from pathlib import Path

from bench.report.data.load import load_results
from bench.report.text.markdown_summary import list_markdown_parts
from tests.helpers.commands import bench
from tests.helpers.fake_runs import make_trial, write_run


def test_a_failure_outside_the_scorecard_comes_first(tmp_path: Path) -> None:
    rows = [make_trial(0), make_trial(1, fault="cascade:2", verdict="split", violations=1)]
    _, warning, *_ = list_markdown_parts(load_results(write_run(tmp_path / "run", rows)))
    assert warning.startswith("1 trial violated a safety or liveness property")


def test_a_file_that_cannot_be_written_is_refused_before_the_run(tmp_path: Path) -> None:
    done = bench("run", "-a", "bully", "-n", "4", "--markdown", "no/summary.md", cwd=tmp_path, code=2)
    assert "--markdown: there is no " in done.stderr
    assert not any(tmp_path.iterdir())
