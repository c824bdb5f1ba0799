"""Backup, restore and monitoring."""
