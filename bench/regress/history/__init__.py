"""Run the gate on a range of commits, and name the first that is worse (`regress --history`)."""
