"""Substring search of works, using a bigram index."""
