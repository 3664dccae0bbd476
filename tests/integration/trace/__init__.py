"""Tests of `bench.trace`."""
