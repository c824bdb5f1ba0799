"""Template environment and filters."""
