"""Is the text ready for a vote."""
