"""The `compare` command: test two runs for significant differences."""
