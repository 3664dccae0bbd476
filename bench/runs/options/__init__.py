"""From typed options and a profile to the settings of a run, before anything is written.

`settings.py` has the steps in their order, and names the module of each.

A profile is plain data: no engine or figure may depend on its name, or on what a grid is for. A
grid names its section of the report, or else `choose_sections` gives it the default one.
"""
