"""Compose a letter's first draft from a brief and the clause library."""
