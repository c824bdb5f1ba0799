"""Member records and import."""
