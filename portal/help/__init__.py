"""Help pages, the glossary and printable guides."""
