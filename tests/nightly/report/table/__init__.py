"""Tests of the table on simulated runs."""
