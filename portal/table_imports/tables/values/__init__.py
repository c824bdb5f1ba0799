"""Parse the text of single cells: placeholders, dates, numbers and countries."""
