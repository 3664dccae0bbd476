"""Functions that only programs written for earlier versions call. Only `renames.tsv` leads here.

Each keeps its arguments and the type of its result. Rankings and outcomes of a run come from the
report's table, through `todays_table`. What the table lacks is read from the public `Results`.
"""
