"""Messages, dates, salutations, labels."""
