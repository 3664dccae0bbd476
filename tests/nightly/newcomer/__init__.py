"""The first steps of a new user: a fresh clone, the first command and the first import."""
