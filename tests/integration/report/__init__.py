"""Tests of `bench.report` that build whole reports or run commands."""
