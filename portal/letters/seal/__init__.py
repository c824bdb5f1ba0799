"""PAdES signing and timestamps."""
