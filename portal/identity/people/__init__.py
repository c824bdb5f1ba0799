"""Person records, passwords and account activity."""
