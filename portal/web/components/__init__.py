"""Reusable page components: tables, charts, keyboard shortcuts and the style guide."""
