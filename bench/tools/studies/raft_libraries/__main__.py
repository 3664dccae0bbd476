"""Run the study of the Raft libraries."""

import sys

from bench.tools.studies.raft_libraries import main

main(*sys.argv[1:])
