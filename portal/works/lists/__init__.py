"""Draft works lists: editing, uploads, undo and deduplication."""
