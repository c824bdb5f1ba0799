"""Content-addressed file storage in a local folder or an S3-compatible bucket."""
