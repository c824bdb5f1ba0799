"""The machine-readable record of a letter, and its projection for each edition."""
