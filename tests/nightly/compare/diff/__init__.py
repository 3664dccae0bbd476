"""Exhaustive tests of `bench.report.diff`."""
