"""Import and export file formats for works lists."""
