"""Tests of the table that every output renders."""
