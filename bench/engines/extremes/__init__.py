"""Search for the ids and initiators that cost the most messages, or the fewest."""
