"""Signature requests: personal links, emailed codes and the limited access that they grant."""
