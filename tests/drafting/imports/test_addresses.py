"""Addresses and counts of signatories are recognized by their form and position."""

import pytest

from portal.drafting.imports.parts import Part
from portal.drafting.imports.reader import import_text

BODY = "We ask you to defer the new grain tariff until the harvest is in."
ADDRESS = ("Office of Grain", "12 Mill Road", "Oatville, KS 66000")
DATE = "9 May 2027"


@pytest.mark.parametrize(
    ("blocks", "expected"),
    [
        (["Una Pike", *ADDRESS, DATE, "Grain Tariffs", "Dear Ms Pike:", BODY], "recipient date subject salutation body"),
        (["Oats First", "Una Pike", *ADDRESS, DATE, "Tariffs", "Dear Ms Pike:", BODY], "reference? recipient date subject salutation body"),
        (["Una Pike", *ADDRESS, DATE, "Grain Tariffs", "Dear Sirs,", BODY], "reference? " * 4 + "date recipient salutation body"),
        (["Al Pike", *ADDRESS, DATE, "Una Pike", "Re: Oats", "Dear Ms Pike:", BODY], "reference? " * 4 + "date recipient subject salutation body"),
        ([DATE, *ADDRESS, "Grain Tariffs", BODY], "date recipient? subject? body"),
        ([DATE, *ADDRESS, "Rye Board", "3 Bay Road", "Rye, KS 66001", "Dear Sirs,", BODY], "date recipient recipient salutation body"),
        ([BODY, "## Hanno aderito:", "Il comitato e altri 84 mugnai:", "Elenco in arrivo..."], "body body? body? body?"),
        ([BODY, "Deze brief is ondertekend door 84 molenaars:"], "body body?"),
        ([BODY, "We have 2 requests:", "- Defer the tariff.\n- Consult us."], "body body body"),
    ],
)  # fmt: skip
def test_guess_is_right_or_marked_as_doubtful(blocks, expected):
    assignments = import_text("\n\n".join(blocks), markdown=True).assignments
    assert " ".join(block.part + "?" * block.is_doubtful for block in assignments) == expected


@pytest.mark.parametrize("count", [1, len(ADDRESS)])
def test_address_takes_one_label_or_one_for_each_line(count):
    text = "\n".join([DATE, *ADDRESS, "Re: Grain Tariffs", "Dear Sirs,", BODY])
    parts = [Part.date] + [Part.recipient] * count + [Part.subject, Part.salutation, Part.body]
    assert import_text(text, parts=parts).recipient_lines == ADDRESS


@pytest.mark.parametrize("separator", ["\n", "\n\n"])
@pytest.mark.parametrize("office", ["The Company Secretary", "Group General Counsel"])
def test_office_starts_the_inside_address(office, separator):
    text = separator.join([office, *ADDRESS]) + f"\n\nDear Sirs,\n\n{BODY}"
    assert import_text(text).recipient_lines == (office, *ADDRESS)


@pytest.mark.parametrize(
    ("line", "part"), [("Protecting our books", Part.subject), ("Una van Pike", Part.recipient)]
)
def test_only_line_above_salutation_is_subject_if_in_sentence_case(line, part):
    assert import_text(f"{line}\n\nDear Sirs,\n\n{BODY}").assignments[0].part is part
