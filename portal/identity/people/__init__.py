"""Person records, passwords, account activity."""
