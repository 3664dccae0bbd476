"""The `tune` command: choose an election timeout for a network, in simulation.

It sweeps timeouts as an ordinary run, and compares their leaderless time a day.
"""
