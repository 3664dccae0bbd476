"""The nightly job `compare`: its error rates, over many runs."""
