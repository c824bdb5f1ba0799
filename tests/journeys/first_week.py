"""Import contacts and invite them, as in an association's first week."""

import csv
from typing import NamedTuple

from tests.journeys.counting import Counts


class Contact(NamedTuple):
    company: str
    name: str
    title: str
    email: str


def import_and_invite(journey, secretary, contacts):
    sheet = journey.folder / "studios.csv"
    with sheet.open("w", encoding="utf-8", newline="") as file:
        csv.writer(file).writerows([("Studio", "Contact", "Title", "Email"), *contacts])
    secretary.open(f"{journey.portal.url}/members")
    secretary.take_counts()
    secretary.press("Import members")
    secretary.find_field("Member list (CSV, XLSX)").set_input_files(sheet)
    secretary.press("Preview import")
    secretary.press("Add members")
    secretary.press("Invite all")
    assert secretary.take_counts() == Counts(4, 3, 0)
