"""Verification of letters: check whether a PDF file is one that the association issued."""
