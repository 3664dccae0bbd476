"""Occasional measurements, each a program with a rule in `studies.mk`. `make study` lists them.

These modules are parts of studies:
    perf_spin, simulators: the peers that `perf` measures.
    kubernetes_recipe, raised_ttl, sentinel_launcher, sentinel_recipe: run the manual's recipes in trials.
    loopback: runs an asyncio program on real sockets.
    raft_variants: our Raft with the rules of other libraries.
"""
