"""Back up an installation to a single file, and restore it."""
