"""Tests of `bench.report.diff`, on runs that are written down."""
