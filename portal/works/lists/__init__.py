"""The draft list: edit, upload, undo, deduplicate."""
