"""The load of a machine, as running jobs and queue length."""

from operator import itemgetter


def load_of(node_id):
    return divmod(node_id * 7 % 12, 4)


def least_loaded(entries):
    winner, _ = min(entries, key=itemgetter(1, 0))
    return winner
