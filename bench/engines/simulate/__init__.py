"""The discrete-event simulator: the same algorithms and faults in simulated time."""
