"""Faults, from their text to the plan of a trial.

`catalogue.py` defines them, `parser.py` reads their text, and `planner.py` turns them into the
injections of `plan.py`. When one fires, `whom.py` and `partitions.py` give its nodes and links.
`spec.py` says what a stored fault does, and `spelling.py` which texts mean the same.
"""
