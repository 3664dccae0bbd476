"""`make test-nightly`: behaviours that have only slow tests. Others have their nightly tests in their own file."""
