"""The model checker on larger systems, on users' algorithms and on known bugs."""
