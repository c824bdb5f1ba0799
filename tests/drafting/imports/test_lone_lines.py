"""An unfamiliar greeting above the subject, and one wrapped paragraph among unwrapped ones."""

import pytest

from portal.drafting.imports.parts import Part
from portal.drafting.imports.reader import import_text

ADDRESS = "4 May 2026\n\nHon Ann Reed\nMinister for Canals\n7 Lock Street"
PARAGRAPH = " ".join(["Our members ask you to keep the towpaths open."] * 6)


def read_parts(*paragraphs):
    return {block.text: block.part for block in import_text("\n\n".join(paragraphs)).assignments}


@pytest.mark.parametrize("subject", ["Re: Towpaths", "Closure of the towpaths", "**Towpath closures**"])
@pytest.mark.parametrize("greeting", ["Tēnā koe Minister", "Kia ora Commissioner", "Hon. Minister,"])
def test_lone_line_between_address_and_subject_is_the_greeting(greeting, subject):
    parts = read_parts(ADDRESS, greeting, subject, PARAGRAPH)
    assert (parts[greeting], parts[subject.strip("*")]) == (Part.salutation, Part.subject)


@pytest.mark.parametrize("line", ["Isle of Man", "River Board", "Attention: Tom Weir", "By email"])
def test_lone_line_of_an_address_is_not_a_greeting(line):
    assert Part.salutation not in read_parts(ADDRESS, line, "Re: Towpaths", PARAGRAPH).values()


def test_one_wrapped_paragraph_is_rejoined():
    lines = [
        "The locks on the northern canal have been closed since",
        "the spring, and our members cannot deliver any of their",
        "cargo on time.",
    ]
    assert " ".join(lines) in read_parts("Dear Minister,", *[PARAGRAPH] * 3, "\n".join(lines))
