"""The invitation life cycle."""
