"""Find names and titles that their owners have withheld (docs/reference/rules.md)."""
