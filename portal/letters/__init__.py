"""Issued letters: record, editions, seal, register and verification."""
