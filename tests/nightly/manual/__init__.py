"""The commands of the manual and of the README."""
