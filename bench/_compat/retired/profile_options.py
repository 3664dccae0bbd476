"""The options that once replaced all further grids of a profile."""

GRID_OPTIONS = {"nodes", "faults", "detector", "ids", "initiators", "dead", "topology"}
