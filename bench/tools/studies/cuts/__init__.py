"""Run real etcd and ZooKeeper under partial partitions beside their models, and write the tables of cuts.md.

python -m bench.tools.studies.cuts [--clusters N]

Stored trials of real servers are never repeated, so once they are complete, this only simulates the models.
"""
