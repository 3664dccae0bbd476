"""Tests of `bench.trial`."""
