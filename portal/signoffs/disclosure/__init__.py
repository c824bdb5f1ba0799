"""Find names and titles that their owners have withheld (docs/user-guide.md)."""
