"""Facts about a letter that its text, its pages and its PDF share."""
