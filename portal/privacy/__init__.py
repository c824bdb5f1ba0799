"""Retention, erasure, data export."""
