"""Store a run of `make bench` as results/reference, for a release.

python -m bench.tools.docs.reference_run [RUN]      takes results/latest unless RUN is given

Each renewal stays in the history, so only the report and the files that it is built from are kept.
"""

import re
import shutil
import sys
from pathlib import Path

from bench.report.data.load import load_results
from bench.report.page.embedded_traces import list_played
from bench.report.page.html_report import build_report
from tests import ROOT

REFERENCE = ROOT / "results" / "reference"
# The page embeds its figures, and only offers their files for download
FIGURE_LINKS = re.compile(r'\s*Figures:(\s*<a href="figures/[^<]*</a>[,.])+')


def list_shown_trials(run: Path) -> set[int]:
    """Return the trials whose events the page can show, in a figure or in the player."""
    return set(list_played(load_results(run).textbook)["trial"])


def store(run: Path, target: Path) -> None:
    """Replace `target` with the report of `run`, its rows, and the events that the report shows."""
    logs = [f"events/{trial}.jsonl.gz" for trial in list_shown_trials(run)]
    files = {name: (run / name).read_bytes() for name in ("manifest.json", "trials.csv", "kinds.csv", *logs)}
    shutil.rmtree(target, ignore_errors=True)
    (target / "events").mkdir(parents=True)
    for name, content in files.items():
        (target / name).write_bytes(content)
    page = build_report(target)  # so that its commands name this directory
    page.write_text(FIGURE_LINKS.sub("", page.read_text()))
    shutil.rmtree(target / "figures")


if __name__ == "__main__":
    store(Path(sys.argv[1]) if sys.argv[1:] else ROOT / "results" / "latest", REFERENCE)
