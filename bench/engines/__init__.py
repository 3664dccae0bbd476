"""Step 2: engines run a scenario and return its execution.

Each engine that `-e` selects has a directory, and begins at its `engine.py`. `algorithm_engine.py`
is their base class; it asks the simulator for estimates and for extreme ids.
"""
