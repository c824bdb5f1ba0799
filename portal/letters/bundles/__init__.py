"""Downloadable ZIP bundles of all files that belong to a letter."""
