"""Guard against what a user's class may do wrong: shared state, unseeded randomness, a hang."""
