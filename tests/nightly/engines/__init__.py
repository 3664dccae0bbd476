"""The nightly job of the algorithms, trials, engines and utilities."""
