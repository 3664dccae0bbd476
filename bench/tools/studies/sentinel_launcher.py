"""Run a recipe with Sentinel in trials: python sentinel_launcher.py [--no-wait] RECIPE

Sentinels name the primary's own address, which bypasses a replica's proxy. So each replica runs this file, which maps
that address to the proxy's, adds the password, and runs the unmodified recipe.
With `--no-wait`, a new leader works at once.
"""

import os
import runpy
import sys

import redis

SERVERS = range(3)


def run_recipe(file: str, waits: bool) -> None:
    """Run a recipe with the addresses that `SentinelLeader` has put into the environment."""
    discover = redis.Sentinel.discover_master

    def discover_proxy(sentinel: redis.Sentinel, _name: str) -> tuple[str, int]:
        _, port = discover(sentinel, "main")  # as the trials call the primary
        index = os.environ["REDIS_PORTS"].split().index(str(port))
        host, proxy_port = os.environ[f"REDIS_{index}"].split(":")
        return host, int(proxy_port)

    def log_in(addresses: list[list[str]], **options: object) -> redis.Sentinel:
        options["password"] = os.environ["REDIS_PASSWORD"]
        return sentinel_class(addresses, sentinel_kwargs=options, **options)

    sentinel_class = redis.Sentinel
    sentinel_class.discover_master = discover_proxy
    redis.Sentinel = log_in
    os.environ["REDIS_SENTINELS"] = ",".join(os.environ[f"SENTINEL_{index}"] for index in SERVERS)
    main = runpy.run_path(file)["main"]
    if not waits:
        main.__globals__["outwait_old_leader"] = lambda: None
    main()


if __name__ == "__main__":
    run_recipe(sys.argv[-1], waits="--no-wait" not in sys.argv)
