"""Step 4: stored rows become plots, tables and an HTML report. Nothing here runs an election.

Every table and figure is a view of the raw rows, and each decision is made in one place:

    data/results.py           which trials count
    data/classification.py    the symptoms and the outcome of a trial
    table/outcomes.py         the list of what went wrong in a cell
    data/cell_table.py        the statistics of a cell, whose samples `compare` tests
    table/                    the rankings

The page, the terminal, Markdown, LaTeX and the notebook read these decisions, and
`tests/integration/report/test_outputs_agree.py` holds them against each other. Only the advice on
locks, the column Growth and some figures take their own medians of the rows.
"""

import bench.plotting  # noqa: F401  # it makes matplotlib loadable in any notebook
