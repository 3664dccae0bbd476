"""What every figure shares: its style, how it is saved, and a backend that loads anywhere."""

from bench.plotting.matplotlib_backend import tolerate_missing_backend

tolerate_missing_backend()
