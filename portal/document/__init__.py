"""The document model of a letter, with diff, merge and redline. No I/O."""
