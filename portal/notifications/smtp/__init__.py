"""Send email by SMTP."""
