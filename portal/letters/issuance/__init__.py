"""Issuing a letter: reserve its reference, seal it and create archival copies."""
