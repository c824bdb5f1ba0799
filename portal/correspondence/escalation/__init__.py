"""Follow-ups, press, mandates, litigation file."""
