"""The letter as data; editions."""
