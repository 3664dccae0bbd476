"""Check a single trial against the theorem that its algorithm declares."""
