"""Webhook endpoints and delivery."""
