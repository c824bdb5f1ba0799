"""Seats and signing authority."""
