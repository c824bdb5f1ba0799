"""A member's sign-off."""
