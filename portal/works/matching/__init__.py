"""Match keys, list diffs and fuzzy duplicate detection. No I/O."""
