"""Letters at Strict assurance, with one staff user and signers who have no account yet."""

from dataclasses import replace
from datetime import timedelta

import pytest

from portal import db
from portal.core.assurance import Assurance
from portal.core.permissions import Role
from portal.drafting.imports.reader import import_text
from portal.members.invitations.answers import accept_invitation, decline_invitation, read_invitation
from portal.members.invitations.contacts import invite_contacts
from portal.members.invitations.overview import JoinState, get_join_statuses
from portal.members.invitations.referrals import (
    invite_referred_colleague,
    list_invitations_needing_action,
    redirect_invitation,
)
from portal.members.invitations.service import invite_person
from portal.members.seats.service import list_active_seats
from portal.members.setup.settings import change_assurance
from portal.notifications.outbox import PERSONAL_LINK_KEY
from portal.sending.drafts import create_letter
from portal.signoffs.emails import build_link_secret
from portal.signoffs.requests.links import open_link
from portal.signoffs.requests.recipients import list_letter_signers
from portal.signoffs.requests.service import request_signature
from portal.signoffs.rounds.extension import extend_round
from tests.support.actors import anonymous_actor, proven_invitee
from tests.support.factories import PASSWORD, configure
from tests.support.queued_mail import find_last, read_mail
from tests.support.scenarios.office import ACME, JANE, LETTER, add_second_staff
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.sending.staff_pages import Status, open_review
from tests.support.signing import click

KAI = "kai@acme.example"


@pytest.fixture
def vote(app, office):
    configure(assurance="strict")
    return office.send()


def find_token():
    return find_last(JANE, r"/sign/([\w-]+)")


def can_enrol(token):
    return db.read(open_link, anonymous_actor(), token=token).awaits_enrolment


def enrol(token):
    db.run(accept_invitation, proven_invitee(token), token=token, password=PASSWORD)


def start_next_letter(office):
    imported, addressee = import_text(LETTER, markdown=True), {"names": {"en": "Treasury"}}
    office.letter = db.run(create_letter, office.staff, addressee=addressee, imported=imported)


@pytest.mark.parametrize(
    ("level", "has_colleague", "warns"),
    [("strict", False, True), ("strict", True, False), ("standard", False, False)],
)
def test_forms_warn_only_if_nobody_can_confirm(office_site, office, level, has_colleague, warns):
    configure(assurance=level)
    vote = office.send()
    if has_colleague:
        add_second_staff(office)
    office.edit("fees as", "fees, as")
    client = office_site.client(office.staff)
    urls = client.application.url_map.bind("")
    for path in (
        urls.build("signoffs.record", {"round_id": vote.id, "member_id": office.members[ACME]}),
        f"/drafts/{office.letter.id}/edited?as=correction",
    ):
        page = client.get(path)
        assert page.status_code == 200
        assert ("nobody else can" in page.text, "Invite a colleague" in page.text) == (warns, warns)


def test_extension_notice_opens_invitation_and_warns_against_forwarding(app, office, vote):
    first, later = find_token(), vote.deadline + timedelta(days=3)
    db.run(
        extend_round,
        office.staff,
        round_id=vote.id,
        deadline=later,
        reason="Holidays",
        expected_deadline=vote.deadline,
    )
    assert "Deadline extended" in read_mail(JANE)[-1]
    assert "do not forward" in read_mail(JANE)[-1]
    assert "Accept invitation" in LinkVisitor(app).follow("Set up your account").text
    assert can_enrol(first)


@pytest.mark.variation
def test_notice_after_signing_has_ended_does_not_open_invitation(office, vote):
    signer = db.fetch(list_letter_signers, vote.letter_id, office.members.values())[office.members[ACME]]
    secret = db.run(build_link_secret, replace(office.staff, at=vote.deadline), recipient=signer)
    assert not can_enrol(secret[PERSONAL_LINK_KEY].removeprefix("/sign/"))


@pytest.mark.both_databases
@pytest.mark.parametrize("used", [0, 1])
def test_signer_enrols_once_through_either_of_two_letters(office, vote, used):
    first = find_token()
    start_next_letter(office)
    office.send()
    tokens = first, find_token()
    assert all(map(can_enrol, tokens))
    enrol(tokens[used])
    assert not any(map(can_enrol, tokens))


@pytest.mark.variation
def test_account_holder_accepts_invitation_of_another_company(app, office, vote):
    first = find_token()
    start_next_letter(office)
    office.send(f"Delta GmbH, Jane Smith, {JANE}")
    enrol(first)
    visitor = LinkVisitor(app)
    assert "with your existing account" in visitor.text
    assert "Sign in to accept" in visitor.follow("Continue").text


def test_switching_to_strict_revokes_invitations_without_an_account(app, office):
    db.run(invite_contacts, office.staff)
    db.run(change_assurance, office.staff, level=Assurance.strict)
    assert set(office.column("SELECT state FROM invitation")) == {"revoked"}


@pytest.mark.variation
def test_declined_invitation_needs_no_attention_after_a_new_one(office, vote):
    db.run(decline_invitation, proven_invitee(find_token()), token=find_token(), reason="")
    assert db.read(list_invitations_needing_action, office.staff)
    start_next_letter(office)
    office.send()
    assert not db.read(list_invitations_needing_action, office.staff)


@pytest.mark.parametrize("level", ["standard", "strict"])
def test_review_says_that_staff_declare_authority_only_at_strict(office_site, level):
    configure(assurance=level)
    page = open_review(office_site)
    assert ("you declare that each signer you invite" in page) == (level == "strict")
    assert "staff declare or verify their signing authority" in page
    assert "Signers need accounts, because" not in page


@pytest.mark.variation
def test_replaced_invitation_points_to_the_newer_email(app, office):
    configure(assurance="strict")
    db.run(
        invite_person,
        office.staff,
        email=JANE,
        name="Jane Smith",
        roles=[Role.viewer],
        member_id=office.members[ACME],
    )
    link = find_last(JANE, r"/invitation/[\w-]+")
    assert "Valid until" in app.test_client().get(link).text
    office.send()
    page = app.test_client().get(link).text
    assert ("newer email" in page, "Valid until" in page) == (True, False)


@pytest.mark.variation
@pytest.mark.parametrize("level", ["standard", "strict"])
def test_link_offers_handing_over_only_at_standard(app, office, level):
    configure(assurance=level)
    office.send()
    text = LinkVisitor(app).text
    assert ("can hand over" in text) == ("Ask someone else" in text) == (level == "standard")


def refer_to_kai(office):
    token = find_token()
    db.run(redirect_invitation, proven_invitee(token), token=token, name="Kai Sato", email=KAI)
    return db.read(list_invitations_needing_action, office.staff)[0].id


@pytest.mark.variation
def test_referral_of_a_letter_leads_to_change_signer_which_settles_it(app, office, vote):
    invitation_id, status = refer_to_kai(office), Status(app, office)
    target = {"letter_id": office.letter.id, "member_id": office.members[ACME]}
    for path in ("/", status.path, f"/invitations/{invitation_id}"):
        page = status.client.get(path).text
        assert "/drafts/{letter_id}/signers/{member_id}".format(**target) in page
        assert "Invite suggested colleague" not in page
    db.run(request_signature, office.staff, name="Kai Sato", email=KAI, **target)
    assert not db.read(list_invitations_needing_action, office.staff)


@pytest.mark.variation
def test_user_without_a_role_in_effect_is_not_emailed(office, vote):
    db.run(invite_referred_colleague, office.staff, invitation_id=refer_to_kai(office))
    enrol(find_last(KAI, r"/invitation/([\w-]+)"))
    before, later = read_mail(KAI), vote.deadline + timedelta(days=3)
    db.run(
        extend_round,
        office.staff,
        round_id=vote.id,
        deadline=later,
        reason="Leave",
        expected_deadline=vote.deadline,
    )
    assert read_mail(KAI) == before
    assert not db.fetch(list_active_seats, office.members[ACME], *Role)


@pytest.mark.variation
def test_address_that_was_sent_two_letters_has_one_state(office, vote):
    start_next_letter(office)
    office.send()
    status = db.read(get_join_statuses, office.staff)[office.members[ACME]]
    assert [person.state for person in status.people if person.email == JANE] == [JoinState.invited]


@pytest.mark.parametrize("is_replaced", [pytest.param(False, marks=pytest.mark.variation), True])
def test_invitation_to_join_outlives_a_letter_unless_its_signer_is_replaced(app, office, is_replaced):
    configure(assurance="strict")
    contact, member_id = "legal@acme.example", office.members[ACME]
    db.run(invite_contacts, office.staff, member_ids=[member_id])
    token = find_last(contact, r"/invitation/([\w-]+)")
    office.send(f"ACME, Lee Park, {contact}")
    if is_replaced:
        db.run(
            request_signature,
            office.staff,
            name="Kai Sato",
            email=KAI,
            letter_id=office.letter.id,
            member_id=member_id,
        )
        assert db.read(read_invitation, anonymous_actor(), token=token).state == "revoked"
    else:
        db.run(accept_invitation, anonymous_actor(), token=token, name="Lee Park", password=PASSWORD)
        assert [seat.email for seat in db.fetch(list_active_seats, member_id, Role.signatory)] == [contact]


@pytest.mark.variation
def test_correction_from_status_asks_for_the_step_up_without_an_error(app, office, vote):
    staff = Status(app, office).client
    page = staff.get(f"/rounds/{vote.id}/signers/{office.members[ACME]}")
    page = click(staff, click(staff, page, "Send request", email=KAI), "Correct address and send")
    assert (f'value="{KAI}"' in page.text, "There is a problem" in page.text) == (True, False)


@pytest.mark.variation
def test_link_names_its_signer_before_the_form(app, office):
    office.send()
    before_form = LinkVisitor(app).html.xpath("//form[@id='answer-form']/preceding-sibling::p/text()")
    assert "Only Jane Smith can sign with this link." in "".join(before_form)


@pytest.mark.variation
def test_link_does_not_repeat_the_company_name_in_a_panel(app, office):
    office.send()
    text = LinkVisitor(app).text
    assert "Wrong company name?" in text
    assert "How your company appears" not in text
