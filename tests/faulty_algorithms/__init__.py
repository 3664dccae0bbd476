"""Algorithms with planted bugs, and their correct twins: the gate and `verify` must tell them apart."""
