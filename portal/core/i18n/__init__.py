"""Internationalization: translatable messages, dates, salutations and labels."""
