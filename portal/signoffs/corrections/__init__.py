"""Editorial corrections during a vote."""
