"""Text layout for PDF: fonts, shaping, bidirectional text and line breaking."""
