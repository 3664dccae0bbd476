"""Tests of `bench.report.compare`, on runs that are written down."""
