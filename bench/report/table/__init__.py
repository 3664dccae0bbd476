"""The table of a run's results. Everything that a report concludes is decided here, once.

The page, the terminal, Markdown, LaTeX, the notebook and the main plots only render it.

    setups      what was done in an election, named by value
    outcomes    how its trials ended
    measures    what is measured
    cells       a measure of one algorithm, and whether it can be compared
    sections    the cells of one setup and size, and which are best
    caveats     why some are not ranked
    conditions  under which they ran
    sheets      all of that for one size
    findings    what was seen of uniqueness, fault tolerance and termination, at any size

The same cells along an axis of the run:

    estimators    means, fractions and costs, besides the medians
    by_axis       a measure against an axis, in panels and curves
    captions      its title and conditions, and which trials failed
    grids         a panel as texts
    questions     the tables with which a report opens
    axis_summary  their grids
    query         the table that a user asks for
"""
