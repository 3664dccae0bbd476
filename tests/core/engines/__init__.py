"""Tests of `bench.engines`."""
