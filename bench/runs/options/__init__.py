"""From typed options and a profile to the settings of a run: one checked grid for each table."""
