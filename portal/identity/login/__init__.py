"""Sign-in, password reset and step-up authentication."""
