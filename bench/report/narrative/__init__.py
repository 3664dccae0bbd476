"""Describe how a run was made: its settings, machines, network and projections."""
