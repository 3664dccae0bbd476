"""`make test-expected`: the snapshots and the pages of the manual, which `make accept` rewrites."""
