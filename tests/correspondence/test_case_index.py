"""Names and the list of exhibits in the litigation bundle."""

import csv
import io
from dataclasses import replace

import pytest

from portal import db
from portal.core.i18n.dates import DateStyle
from portal.correspondence.escalation.case_index import choose_path, get_exhibit_path, write_exhibit_list
from portal.evidence import service as evidence
from portal.status import exports


@pytest.mark.parametrize(
    ("title", "taken", "expected"),
    [
        ("株式会社ＡＢ／月兎", [], "a/株式会社AB-月兎.pdf"),
        ("../..\\x:\n\u202e?y", [], "a/x-y.pdf"),
        ("Aoba Inc.", ["a/AOBA-INC.pdf", "a/Aoba-Inc-2.pdf"], "a/Aoba-Inc-3.pdf"),
        ("霧" * 300, [], f"a/{'霧' * 60}.pdf"),
    ],
    ids=["japanese", "unsafe", "taken", "long"],
)
def test_file_names_are_readable_safe_and_unique(title, taken, expected):
    assert choose_path("a", title, ".pdf", taken) == expected


@pytest.mark.integration
@pytest.mark.parametrize("withheld", [{}, {"title": {"en": "(Title not shown)"}, "sha256": "sha256:00"}])
def test_exhibit_list_omits_editions_that_withhold_it_and_files_not_in_the_bundle(issued, withheld):
    scenario = issued.scenario
    first, *_others = db.read(evidence.list_exhibits, scenario.staff, campaign_id=scenario.campaign_id)
    editions = tuple(
        replace(view, projection={"exhibits": [{"number": first.number, **withheld}]})
        if view.edition == "public"
        else view
        for view in issued.letter.editions
    )
    issues, paths = [replace(issued.letter, editions=editions)], [get_exhibit_path(first)]
    data = db.read(
        write_exhibit_list, scenario.staff, campaign_id=scenario.campaign_id, issues=issues, paths=paths
    )
    (row,) = csv.DictReader(io.StringIO(data.decode("utf-8-sig")))
    assert row["Printed in"] == f"{issued.letter.reference} Recipient edition"


@pytest.mark.integration
def test_export_has_each_letters_signers_and_says_what_the_member_table_describes(issued):
    scenario, reference = issued.scenario, issued.letter.reference
    scope = {"campaign_id": scenario.campaign_id, "style": DateStyle()}
    files = db.read(exports._collect_files, scenario.staff, **scope)
    sheet = db.read(exports.write_who_signed_csv, scenario.staff, letter_id=issued.letter.letter_id, **scope)
    assert files[f"who-signed/{reference}.csv"]() == sheet
    assert f"this letter and round only: {reference}" in files["README.txt"]().decode()
