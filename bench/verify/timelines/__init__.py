"""Draw random timelines of faults, simulate them, and shrink the first that fails.

To add a kind of fault, add a member of `Kind` and its spelling to `timeline.py`, its targets to
`generator.py`, and its words to `wording.py`. The conformance suite then draws it, too.
"""
