"""Import a user's class with the modules of its project, the same in every process.

A class is checked and prepared once, when it is loaded. Afterwards no engine treats it differently
from a built-in algorithm.
"""
