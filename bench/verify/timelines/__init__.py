"""Draw random timelines of faults, simulate them, and shrink the first that fails."""
