"""The table of verdicts in the manual."""
