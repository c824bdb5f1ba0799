"""Every declared detail of a signer is carried from the list to Status, and exported."""

import inspect
from dataclasses import replace

import pytest

from portal import db
from portal.core.errors import ValidationError
from portal.identity.people.service import create_person
from portal.members.invitations.signers import Invitee
from portal.privacy.data_export import export_personal_data
from portal.sending import service as sending
from portal.sending.copies import copy_with_settings
from portal.sending.drafts import list_signers, save_signers
from portal.sending.models import PlannedSigner
from portal.sending.signer_table import Row, SignerTable
from portal.sending.signers import Signer, read_signer_table
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.requests.signer_fields import SIGNER_DETAILS, SIGNER_FIELDS, get_details
from tests.support.arguments import circulation_arguments
from tests.support.scenarios.office import JANE
from tests.support.scenarios.voting_site import Site
from tests.support.sending.link_visitor import LinkVisitor

PERSON = {"company": "Acme, Inc.", "name": "Jane Smith", "email": JANE}
FIRST = {key: f"First {key}" for key in SIGNER_DETAILS}
SECOND = {key: f"Second {key}" for key in SIGNER_DETAILS}
EMPTY = dict.fromkeys(SIGNER_DETAILS, "")


def submit(office, use_case, details):
    more = circulation_arguments() if use_case is sending.circulate_letter else {}
    db.run(use_case, office.staff, letter_id=office.letter.id, signers=[Signer(**PERSON, **details)], **more)


def reopen(office):
    (signer,) = db.read(list_signers, office.staff, letter_id=office.letter.id)
    return get_details(signer)


@pytest.mark.parametrize("model", [PlannedSigner, SignatureRequest])
def test_tables_have_every_field(model):
    assert not set(SIGNER_FIELDS) - set(model.__table__.columns.keys())


@pytest.mark.parametrize(
    ("cls", "others"),
    [
        (
            Signer,
            {"company", "company_reading", "member_id", "place", "is_new", "suggested", "suggested_details"}
            | {"list_language", "last_language"},
        ),
        (Invitee, {"member_id"}),
    ],
)
def test_classes_have_exactly_the_declared_fields(cls, others):
    assert inspect.signature(cls).parameters.keys() - others == set(SIGNER_FIELDS)


def test_details_are_optional_and_do_not_make_a_person_a_second_signer():
    assert get_details(Signer(**PERSON)) == get_details(Invitee("id", "Jane", JANE, "en", "")) == EMPTY
    assert Signer(**PERSON, **FIRST) == Signer(**PERSON), "Declare the field with compare=False."


@pytest.mark.parametrize("language", ["en", "ja"])
def test_details_are_imported_under_their_translated_labels(language):
    labels = [detail.column.label.render(language) for detail in SIGNER_DETAILS.values()]
    assert language == "en" or not any(map(str.isascii, labels)), "Translate the label."
    lines = [*PERSON, *labels], (PERSON | FIRST).values()
    (signer,) = read_signer_table("\n".join(map("\t".join, lines))).signers
    assert get_details(signer) == FIRST


def test_table_from_a_page_that_predates_the_details_can_be_edited():
    table = SignerTable([Row(values=dict(PERSON))])
    table.edit({f"{key}-0": value for key, value in FIRST.items()})
    assert get_details(table.signers[0]) == FIRST


def test_successor_in_the_table_inherits_no_details():
    table = SignerTable([Row(values=PERSON | FIRST)])
    table.edit({"name-0": "Bob Ray"})
    assert get_details(table.signers[0]) == EMPTY


def test_overlong_detail_is_rejected(office):
    for key, detail in SIGNER_DETAILS.items():
        with pytest.raises(ValidationError):
            submit(office, save_signers, {key: "x" * (detail.max_length + 1)})


def test_signers_and_status_show_details_before_and_after_sending(app, office, monkeypatch):
    for key, detail in SIGNER_DETAILS.items():
        monkeypatch.setitem(SIGNER_DETAILS, key, replace(detail, is_on_status=True))
    site = Site(app, office)
    for use_case in (save_signers, sending.circulate_letter):
        submit(office, use_case, FIRST)
        for path in (f"/drafts/{office.letter.id}/signers", f"/campaigns/{office.letter.campaign_id}/status"):
            page = site.get(office.staff, path)
            assert [value for value in FIRST.values() if value not in page] == [], path


def test_sending_again_updates_the_details_that_were_entered(office):
    for entered, expected in ((FIRST, FIRST), (SECOND, SECOND), (EMPTY, SECOND)):
        submit(office, sending.circulate_letter, entered)
        assert reopen(office) == expected
    office.send([Signer(**PERSON, **FIRST)])
    assert reopen(office) == FIRST


def test_details_survive_a_new_link_but_not_a_new_signer(office):
    office.send([Signer(**PERSON, **FIRST)])
    scope = {"letter_id": office.letter.id, "member_id": office.members["Acme, Inc."]}
    db.run(requests.resend_request, office.staff, **scope)
    assert reopen(office) == FIRST
    db.run(requests.request_signature, office.staff, name="Bob Ray", email=JANE, **scope)
    assert reopen(office) == EMPTY


def test_details_follow_the_person_to_a_new_case(office):
    office.send([Signer(**PERSON, **FIRST)])
    values = {"letter_id": office.letter.id, "addressee": {"names": {}}, "collects_works": False}
    office.letter = db.run(copy_with_settings, office.staff, **values)
    office.send([Signer(**PERSON)])
    assert reopen(office) == FIRST


def test_title_that_only_the_signer_entered_is_not_listed_again(app, office):
    """Sending that list would change what the link shows without a code, and so reveal the answer."""
    office.send([Signer(**PERSON)])
    LinkVisitor(app).press("Approve and sign", title="Counsel").enter_code("Confirm and sign")
    assert office.column("SELECT title FROM signature_request") == ["Counsel"]
    assert reopen(office) == EMPTY


def test_details_are_exported(office):
    submit(office, sending.circulate_letter, FIRST)
    submit(office, save_signers, SECOND)
    person = db.run(create_person, office.staff, email=JANE, name="Jane Smith", language="en")
    export = db.read(export_personal_data, replace(office.staff, person_id=person.id))
    assert FIRST.items() <= export["signature_requests"][0].items()
    assert SECOND.items() <= export["planned_signatures"][0].items()
