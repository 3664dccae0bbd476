"""Tests of the algorithms, one by one."""
