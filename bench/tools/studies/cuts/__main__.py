"""Run the study."""

import argparse

from bench.services.harness.options_and_rows import skip_reason
from bench.tools.studies.cuts.cases import list_cases
from bench.tools.studies.cuts.page import write_page
from bench.tools.studies.cuts.real import list_missing, run_cases

if __name__ == "__main__":
    parser = argparse.ArgumentParser(description="Compare real etcd and ZooKeeper with their models under cuts.")
    parser.add_argument("--clusters", type=int, default=5, help="how many run at once (default 5)")
    arguments = parser.parse_args()
    missing = list_missing(list_cases())
    for case in missing:
        if reason := skip_reason(case.scenario):
            parser.exit(2, f"{reason}\n")
    run_cases(missing, arguments.clusters)
    write_page()
    if invalid := list_missing(missing):
        parser.exit(1, f"{len(invalid)} trials were invalid; run the study again to repeat them\n")
