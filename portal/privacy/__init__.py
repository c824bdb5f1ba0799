"""Personal data: retention, erasure and export."""
