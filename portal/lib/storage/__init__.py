"""Files under their digest, in a folder or in an S3-compatible store."""
