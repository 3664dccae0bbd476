"""The implementation of election-bench. Its public Python API is the package `election_bench`."""

from bench._support.own_packages import install

install()
