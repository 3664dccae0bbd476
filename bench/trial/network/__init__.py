"""The network of a trial: its graph and paths, the latency of its links, and which are cut."""
