"""Prepare, submit and withdraw a member's sign-off."""
