"""Reserve, seal, archive."""
