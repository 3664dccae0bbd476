"""Tests of `bench.report.data`, on runs that are written down."""
