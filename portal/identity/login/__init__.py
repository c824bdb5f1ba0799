"""Login, password reset, step-up."""
