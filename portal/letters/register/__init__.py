"""What followed an issued letter."""
