"""Submitted lists and their review."""
