"""Record whether edited built-in algorithms behave as before, so that their stored runs still merge, or do not."""

import argparse
from collections.abc import Iterable
from pathlib import Path

from algorithms import ALGORITHMS
from bench.trial.loader.checksums import hash_sources
from bench.trial.loader.equivalent_code import TABLE, FileVersion, read_versions

COMMAND = "python -m tests.tools.equivalent_code"


def find_unrecorded(algorithms: Iterable[str], table: Path = TABLE) -> dict[str, str]:
    """Return today's checksums that the table lacks, by file."""
    known = {version.checksum for version in read_versions(table)}
    checksums = dict[str, str]()
    for algorithm in algorithms:
        checksums |= hash_sources(algorithm)
    return {file: checksum for file, checksum in checksums.items() if checksum not in known}


def record(checksums: dict[str, str], same_behaviour: bool, table: Path = TABLE) -> None:
    """Add a version of each file, which behaves like its last recorded one or starts a new behaviour."""
    versions = read_versions(table)
    last = {version.file: version.behaves_like for version in versions}
    for file, checksum in checksums.items():
        behaves_like = last.get(file, checksum) if same_behaviour else checksum
        versions.append(FileVersion(file, checksum, behaves_like))
    versions.sort(key=lambda version: version.file)
    lines = ["\t".join(row) + "\n" for row in (FileVersion._fields, *versions)]
    table.write_text("".join(lines), encoding="utf-8", newline="\n")


def main() -> None:
    parser = argparse.ArgumentParser(prog=COMMAND, description=__doc__)
    parser.add_argument("behaviour", choices=("same", "new"), help="same: every simulated row is as before")
    parser.add_argument("algorithms", nargs="*", help="default: all whose files were edited")
    arguments = parser.parse_args()
    if unknown := set(arguments.algorithms) - ALGORITHMS.keys():
        parser.error(f"not a built-in algorithm: {', '.join(sorted(unknown))}")
    checksums = find_unrecorded(arguments.algorithms or ALGORITHMS)
    record(checksums, same_behaviour=arguments.behaviour == "same")
    print(f"{arguments.behaviour} behaviour: {', '.join(checksums) or 'nothing to record'}")


if __name__ == "__main__":
    main()
