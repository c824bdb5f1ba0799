"""Receipt layout 6 prints times with the offsets that the sign-off stored."""

from dataclasses import replace

import pytest

from portal import db
from portal.core.digest import digest_of
from portal.members.models import Association
from portal.notifications import mailer
from portal.signoffs.receipts.document import add_utc_offsets
from portal.signoffs.receipts.pdf import list_layout_numbers, render_receipt_pdf
from portal.signoffs.receipts.pdf_verification import SPECIMENS
from tests.support.pdf.poppler import extract_pdf_text, strip_whitespace


@pytest.fixture
def proof():
    """Return a proof document that has no offsets, as 2.0 stored it."""
    stored = SPECIMENS.read()
    return stored["document"] | stored["layouts"]["5"]["changes"]


def read(proof, language="en"):
    return strip_whitespace(extract_pdf_text(render_receipt_pdf(proof, language), "-raw"))


@pytest.mark.parametrize(("is_fixed", "zone", "hours"), [(False, "Asia/Dubai", 4), (True, "Asia/Tokyo", 9)])
def test_signoff_stores_the_offsets_of_the_associations_zone(scenario, is_fixed, zone, hours):
    def store_zone(session, _actor):
        row = session.get_one(Association, 1)
        row.settings = {**row.settings, "timezone": "Asia/Dubai"}

    db.run(store_zone, scenario.staff)
    mailer.configure_mailer(replace(mailer.get_mailer(), timezone="Asia/Tokyo", is_timezone_fixed=is_fixed))
    scenario.open()
    signoff = scenario.sign(0).signoff
    action = signoff.act
    assert (action["time_zone"], digest_of(action)) == (zone, signoff.digest)
    assert action["utc_offsets"][action["evidence"]["signed_at"]] == hours * 3600


def test_signoff_without_offsets_keeps_layout_5(proof):
    assert list_layout_numbers(proof)[0] == 5


@pytest.mark.integration
@pytest.mark.parametrize(
    ("zone", "language", "signed", "sent"),
    [
        ("America/New_York", "en", "27 Dec 2026, 00:55 UTC-05:00", "(1 Oct 2026, 08:00 UTC-04:00)"),
        ("Europe/London", "ja", "2026年12月27日 5:55 UTC", "(2026年10月1日 13:00 UTC+01:00)"),
        ("Asia/Tokyo", "en", "27 Dec 2026, 14:55 JST", "(1 Oct 2026, 21:00 JST)"),
    ],
)
def test_each_time_has_its_own_offset(proof, zone, language, signed, sent):
    receipt = proof["receipt"]
    receipt["act"]["evidence"]["signature_request"]["sent_at"] = "2026-10-01T12:00:00.000000Z"
    receipt["act"] = add_utc_offsets(receipt["act"], zone)
    text = read(proof, language)
    assert [phrase for phrase in (signed, sent, "Rensho 3.0") if strip_whitespace(phrase) not in text] == []


@pytest.mark.integration
def test_receipt_prints_the_address_block_in_place_of_the_fields():
    stored = SPECIMENS.read()
    text = read(stored["document"] | stored["layouts"]["6"]["changes"])
    for row in (
        "Recipient Ms Ada Reed, Harbour Commission",
        "recipients River Board, 2 Weir Lane",
        "to Jo Bell",
    ):
        assert strip_whitespace(row) in text
    assert "PortOffice" not in text
