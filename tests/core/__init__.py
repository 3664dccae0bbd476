"""`make test`: the main job, in the test's own process, and a few tests from end to end."""
