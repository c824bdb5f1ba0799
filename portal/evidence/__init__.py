"""Exhibits: observed outputs, each recorded as a file or URL with its capture time and digest."""
