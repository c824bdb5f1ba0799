"""The text of a printed letter, without its headers and footers."""


def strip_headers_and_footers(text):
    """Remove page headers and footers, which interrupt a paragraph that spans two pages."""
    prefixes = ("Page ", "FCA-2026-0001   ")
    lines = [line for line in text.split("\n") if not line.startswith(prefixes)]
    return "\n".join(line for line in lines if not line.endswith("ページ"))
