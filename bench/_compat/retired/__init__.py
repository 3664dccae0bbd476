"""Functions that only programs written for earlier versions call. Only `renames.tsv` leads here.

Each keeps its arguments and the type of its result. Medians, rankings and outcomes come from the
report's table, through `todays_table`, and the verdicts of `try` from `bench.services.probe`.
Code here selects what to ask, and puts the answer into its old shape.
"""
