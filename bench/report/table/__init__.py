"""The table of a run's results. Everything that a report concludes is decided here, once.

The page, the terminal, Markdown, LaTeX, the notebook and the main plots only render it.

    setups      what was done in an election, named by value
    outcomes    how its trials ended
    measures    what is measured
    cells       a measure of one algorithm, and whether it can be compared
    sections    the cells of one setup and size, and which are best
    findings    the few statements above the table
    sheets      all of that for one size, with its conditions
"""
