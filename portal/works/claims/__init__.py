"""Works that several members list."""
