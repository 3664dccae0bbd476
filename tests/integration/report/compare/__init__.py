"""Further tests of `bench.report.compare`."""
