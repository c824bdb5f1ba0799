"""Checks that a letter's text is ready for a vote."""
