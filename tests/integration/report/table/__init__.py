"""Further tests of the table that every output renders."""
