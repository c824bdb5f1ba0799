"""Step-by-step brief."""
