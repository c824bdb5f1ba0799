"""Quorum rules and their evaluation; no I/O."""
