"""The directory of a run: write it safely, and read and validate every schema.

Write the files of a run only through `_support/atomic_write.py`. A run may be damaged or come from
someone else, so `reader.py` validates all that it reads.
"""
