"""ZIP of everything about a letter."""
