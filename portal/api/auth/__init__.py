"""Tokens, bearer authentication, OAuth 2."""
