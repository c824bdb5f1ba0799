"""Receipts and their verification."""
