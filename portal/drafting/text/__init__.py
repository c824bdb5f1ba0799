"""Document model, diff, merge, redline; no I/O."""
