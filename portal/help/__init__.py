"""Help pages, glossary, printable guides."""
