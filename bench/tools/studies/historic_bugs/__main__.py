import sys

from bench.tools.studies.historic_bugs import main

main(sys.argv[1:])
