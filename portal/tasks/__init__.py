"""Errands: what the portal does for a person who may wait for it, or close the page and be told."""
