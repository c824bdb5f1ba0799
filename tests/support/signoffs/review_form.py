"""Read the form of a page that opens a round."""

import re


def read_review_form(page):
    """Return the fields that a browser would submit from the page's form, excluding buttons."""
    form = re.search(r'<form method="post" action="/drafts/.*?</form>', page, re.DOTALL).group()
    fields = {}

    def add(name, value):
        fields.setdefault(name, []).append(value)

    for tag in re.findall(r"<input[^>]*>", form):
        attributes = dict(re.findall(r'([\w-]+)="([^"]*)"', tag))
        if attributes.get("type") == "submit" or "name" not in attributes:
            continue
        if attributes.get("type") not in {"checkbox", "radio"} or re.search(r"\schecked\b", tag):
            add(attributes["name"], attributes.get("value", ""))
    for name, inner in re.findall(r'<select[^>]*name="([^"]*)"[^>]*>(.*?)</select>', form, re.DOTALL):
        first_option = re.search(r'<option (?:selected )?value="([^"]*)"(?: selected)?[^>]*>', inner)
        selected = re.search(r'value="([^"]*)" selected|selected value="([^"]*)"', inner)
        add(name, next(filter(None, selected.groups())) if selected else first_option.group(1))
    return fields
