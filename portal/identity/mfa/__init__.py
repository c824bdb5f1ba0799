"""Passkeys, TOTP, recovery codes."""
