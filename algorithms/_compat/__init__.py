"""Old names in the algorithms, so that subclasses written for 0.7.0 and earlier keep working.

This is not in `bench/_compat/`, because a program may subclass an algorithm without `bench`.
"""
