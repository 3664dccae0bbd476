"""From typed options and a profile to the settings of a run: one checked grid for each table.

`runs/parse_options.py` checks each option by itself. `grids.py` and the engines then check the
options together, before anything is written.

A profile is plain data: no engine or figure may depend on its name, or on what a grid is for. A
grid names its section of the report, or else `choose_sections` gives it the default one.
"""
