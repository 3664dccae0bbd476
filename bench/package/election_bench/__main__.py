"""The command `election-bench`, which `python -m election_bench` also runs."""

from bench.__main__ import main

__all__ = ["main"]

if __name__ == "__main__":
    main()
