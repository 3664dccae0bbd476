"""Import a user's class with the modules of its project, the same in every process.

A class is checked and prepared once, when it is loaded. Afterwards no engine treats it differently
from a built-in algorithm.

Importing a program already runs it, so its guard is here too. `io_guard.py` refuses what
`file_changes.py` finds outside a `node_disk.py`, and `stand_ins.py` covers what that misses.
"""
