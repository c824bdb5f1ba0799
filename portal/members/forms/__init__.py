"""Forms for the member pages."""
