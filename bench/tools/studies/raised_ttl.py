"""Run the Python recipes with the one change that choose.md advises for longer pauses: a higher `TTL`."""

import sys

from bench.services.workload.example_program_recipe import example_program
from bench.services.workload.service_toml import Service

TTL = 10  # seconds
EDIT_AND_RUN = ("sh", "-c", f'exec "$0" -c "$(sed "s/^TTL = [0-9.]*/TTL = {TTL}/" "$1")"', sys.executable)


class Redis(Service):
    through = {"REDIS_URL": "redis"}
    program = example_program("redis_leader.py", *EDIT_AND_RUN)
    ttl = TTL


class Postgres(Service):
    through = {"DATABASE_URL": "postgres"}
    program = example_program("postgres_leader.py", *EDIT_AND_RUN)
    ttl = TTL


class Etcd(Service):
    through = {"ETCD_URL": "etcd"}
    program = example_program("etcd_leader.py", *EDIT_AND_RUN)
    ttl = TTL


class ZooKeeper(Service):
    through = {"ZOOKEEPER": "zookeeper"}
    program = example_program("zookeeper_leader.py", *EDIT_AND_RUN)
    ttl = TTL
