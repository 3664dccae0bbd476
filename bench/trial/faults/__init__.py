"""Faults, from their text to the plan of a trial.

`catalogue.py` defines them, `parser.py` reads their text, and `planner.py` turns them into the
injections of `plan.py`. `spec.py` says what a stored fault does.
"""
