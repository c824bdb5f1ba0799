"""Invitation life cycle."""
