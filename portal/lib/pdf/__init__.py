"""PDF generation: fonts, line breaking, pagination, tables, metadata and charts."""
