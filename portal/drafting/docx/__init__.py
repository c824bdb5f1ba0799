"""Export revisions to Word (.docx), and import the tracked changes and comments.

Files are read and written with lxml, because python-docx lacks bookmarks, footnotes, change tracking and
reproducible bytes, and silently drops tracked insertions. The tests use simulated Word edits and
LibreOffice's files.
"""
