"""Tables, charts, shortcuts, style guide."""
