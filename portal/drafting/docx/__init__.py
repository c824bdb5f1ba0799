"""Word round trip with tracked changes."""
