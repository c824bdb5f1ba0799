"""Escalation after a letter: follow-ups, press material, mandates and the litigation case file."""
