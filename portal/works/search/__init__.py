"""Bigram search."""
