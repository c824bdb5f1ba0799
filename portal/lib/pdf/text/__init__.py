"""Fonts, shaping, bidi, line breaking."""
