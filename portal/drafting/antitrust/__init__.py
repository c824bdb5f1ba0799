"""Competition-law screening and holds."""
