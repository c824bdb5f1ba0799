"""API authentication: tokens, bearer authentication and OAuth 2."""
