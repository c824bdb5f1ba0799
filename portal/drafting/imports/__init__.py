"""Turn a Word file, Markdown, plain text or pasted HTML into a letter, and report what it cannot keep."""
