"""Export revisions to Word (.docx), and import the tracked changes and comments."""
