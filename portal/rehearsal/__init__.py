"""Simulate whole campaigns, for rehearsals and for the demo."""
