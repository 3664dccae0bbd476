"""Further tests of `bench.report.diff`."""
