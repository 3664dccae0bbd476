"""The hosts engine: the node processes of `processes/`, on several machines and joined by TCP.

The command is the controller, from `engine.py` and `host_pool.py`. Each machine runs `agent.py`.
"""
