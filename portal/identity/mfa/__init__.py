"""Multi-factor authentication: passkeys, TOTP and recovery codes."""
