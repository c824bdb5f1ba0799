"""A signer who has an address and no name."""

import json
from dataclasses import replace

import pytest

from portal import db
from portal.campaigns.letter_options import LetterOptions, SignatoryStyle
from portal.members.registry.service import edit_member, load_member
from portal.members.registry.validation import MemberRow
from portal.sending import drafts
from tests.support.queued_mail import read_mail
from tests.support.scenarios.office import ACME, JANE, revise, set_contact
from tests.support.sending.link_holders import get_signer, settle_endings
from tests.support.sending.link_visitor import LinkVisitor

INFO = "legal@acme.example"
ANSWER = {"title": "Counsel", "naming": "public"}


@pytest.fixture
def signers(office):
    """Send the letter to Acme's contact, as Add all members lists it."""
    listed = [one for one in db.read(drafts.suggest_signers, office.staff) if one.email == INFO]
    office.send(listed, letter_options=LetterOptions(signatories=SignatoryStyle.signers))
    return listed


def list_names(office):
    documents = map(json.loads, office.column("SELECT act FROM signoff ORDER BY id"))
    return [(one["evidence"]["person"]["name"], one["printed"]["signer"]["name"]) for one in documents]


def test_reader_gives_a_name_that_is_recorded_and_offered_only_after_a_code(app, office, signers):
    assert f"To {ACME}\n\n" in read_mail(INFO)[0]
    reader = LinkVisitor(app, INFO)
    before = reader.text
    assert "Enter your name." in reader.press("Approve and sign", **ANSWER).text
    reader.press("Approve and sign", signer_name="Ida Roe").enter_code("Confirm and sign")
    assert list_names(office) == [("Ida Roe", "Ida Roe")]
    assert LinkVisitor(app, INFO).text == before
    revise(office, lines=signers)
    assert LinkVisitor(app, INFO).html.xpath("//input[@name='signer_name']/@value") == [""]
    assert reader.open(reader.link).html.xpath("//input[@name='signer_name']/@value") == ["Ida Roe"]
    reader.press("Approve and sign", signer_name="Tom Ash")
    assert list_names(office)[1:] == [("Tom Ash", "Tom Ash")]


@pytest.mark.parametrize("name", [" ", pytest.param("Ida\u202e", marks=pytest.mark.variation)])
def test_signed_in_reader_cannot_sign_without_a_valid_name(app, office, signers, name):
    reader = LinkVisitor(app, INFO).start_session()
    assert reader.press("Approve and sign", signer_name=name, **ANSWER).status == 422
    assert not list_names(office)
    reader.press("Decline", reason="Not now", signer_name="")
    assert office.column("SELECT decision FROM signoff") == ["decline"]


@pytest.mark.variation
def test_successor_without_a_name_does_not_get_the_leavers(office):
    set_contact(office, JANE)
    office.send()
    member = db.fetch(load_member, office.members[ACME])
    row = replace(MemberRow.from_view(member), contact_email=INFO, contact_name="")
    db.run(edit_member, office.staff, member_id=member.id, row=row, expected_digest=member.digest)
    settle_endings(office)
    assert (get_signer(office).name, get_signer(office).email) == ("", INFO)


@pytest.mark.variation
def test_list_of_companies_and_addresses_needs_no_names(office):
    office.send(f"Company,Email\nAcme,{INFO}")
    assert (get_signer(office).name, get_signer(office).email) == ("", INFO)
