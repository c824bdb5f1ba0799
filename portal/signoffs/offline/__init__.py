"""Answers given by phone, paper or email."""
