"""Step 5: the `regress` command, a CI gate on message complexity.

It compares message counts with theorems and with a stored baseline.

A case is measured into a frozen record (`measurements.py`), and gets its verdict in `judge.py`. The
outputs and `--update` only read the result. The terminal and all files lay out one `Conclusion`.

Only `baseline.py`, `stored_cases.py` and `changed_cases.py` know how old a baseline is. The rest of
the gate tests for a missing value or for `not_compared`, never for a schema.
"""
