"""Open, extend, remind, close."""
