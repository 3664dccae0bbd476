"""The nightly job `browser`: every screen, level and algorithm."""
