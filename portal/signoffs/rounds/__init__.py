"""Open, extend and close voting rounds, and send reminders."""
