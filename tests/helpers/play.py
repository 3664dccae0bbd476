"""Schedules that the tests of the game share."""

# Of three Raft servers, 1 wins term 1. Then 3 wins term 2, and 1 has not heard of it
STALE_RAFT = "0! 1! 2! 0@election 2<0 0<2 2@election 1<2 2<1"
