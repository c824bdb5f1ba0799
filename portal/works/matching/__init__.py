"""Match keys, diff, fuzzy matching; no I/O."""
