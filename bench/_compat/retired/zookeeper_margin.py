"""The fixed margin of `zookeeper-election`, which now allows for a whole renewal interval."""

SESSION_EXPIRY_MARGIN = 1.0  # seconds
