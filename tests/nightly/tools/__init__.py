"""The maintainers' tools (mutants, fuzzers and studies), and `tune`."""
