"""Colleagues who are copied, handing over, and the end of an address's access."""

import re
from dataclasses import replace
from datetime import timedelta

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.errors import Forbidden
from portal.core.permissions import Permission
from portal.members.people.access import end_access
from portal.members.registry.service import edit_member, load_member
from portal.members.registry.validation import MemberRow
from portal.signoffs import jobs
from portal.signoffs.requests import links, mailbox
from portal.signoffs.requests import service as requests
from portal.signoffs.rounds.closing import cancel_round
from portal.signoffs.rounds.extension import extend_round
from portal.works.lists.service import replace_rows
from tests.support.actors import anonymous_actor
from tests.support.client import read_form
from tests.support.factories import configure
from tests.support.queued_mail import list_mail, read_mail
from tests.support.scenarios.link_signer import actor_at
from tests.support.scenarios.office import JANE, OMAR, circulate, revise, set_contact
from tests.support.sending.link_holders import (
    LENA,
    NEW,
    add_colleague,
    get_signer,
    get_token,
    is_live,
    settle_endings,
)
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.sending.staff_pages import open_review, press
from tests.support.signoffs.requests import start_code_session


def list_recipients(template):
    return [to for to, _context in list_mail(template)]


@pytest.fixture
def sent(letter):
    add_colleague(letter)
    letter.round = letter.send(copy_colleagues=True)
    return letter


def test_colleague_is_told_who_signs_and_cannot_answer(app, sent):
    (email,) = read_mail(OMAR)
    assert "The signer is Jane Smith" in email
    omar = LinkVisitor(app, OMAR)
    assert "Its signer is Jane Smith" in omar.text
    assert "Approve and sign" not in omar.text
    answer = read_form(LinkVisitor(app).html.get_element_by_id("answer-form"))
    token = omar.html.xpath("//input[@name='csrf_token']/@value")[0]
    answer |= {"csrf_token": token, "decision": "decline", "reason": "No", "task": "sign"}
    assert "Only your company’s signer" in omar.client.post(omar.link, data=answer).text
    assert not list_mail("signoffs/code")
    assert "Approve and sign" not in omar.start_session().text
    assert "Answering as" not in omar.text
    assert "You can change your answer" not in omar.text
    actor = actor_at(app, start_code_session(get_token(OMAR)), f"/rounds/{sent.round.id}/sign")
    signer_only = (
        "signoff_place signoff_withdraw answer_prepare amendment_object claim_mark logo_edit mandate_give"
    )
    assert not [name for name in signer_only.split() if actor.may(Permission[name])]
    with pytest.raises(Forbidden):
        db.run(
            requests.request_signature,
            actor,
            round_id=sent.round.id,
            member_id=actor.member_id,
            name="O",
            email=OMAR,
        )


@pytest.mark.variation
def test_japanese_notice_has_no_space_between_its_sentences(app, sent):
    omar = LinkVisitor(app, OMAR)
    with omar.client.session_transaction() as cookie:
        cookie["language"] = "ja"
    (notice,) = omar.open(omar.link).html.xpath("//p[contains(., 'Jane Smith')]/text()")
    assert notice.count("。") > 2
    assert not re.search(r"。\s", notice.strip())


@pytest.mark.variation
def test_colleague_comments_and_gives_the_list_until_the_company_signs(app, sent):
    omar = LinkVisitor(app, OMAR).start_session()
    assert "Your company has not answered yet." in omar.text
    assert "has not answered" not in LinkVisitor(app, OMAR).text
    assert omar.press("Comment on the letter").path.startswith("/revisions/")
    assert "Your list has 2 works" in omar.open(omar.link).follow("Upload your works list").upload().text
    jane = LinkVisitor(app).start_session().press("Approve and sign", title="Counsel")
    assert "Thank you" in jane.text
    assert "Replace list" not in omar.open(omar.link).text
    assert "has not answered" not in omar.text
    actor = actor_at(app, start_code_session(get_token(OMAR)), f"/rounds/{sent.round.id}/sign")
    with pytest.raises(Forbidden):
        db.run(replace_rows, actor, campaign_id=sent.letter.campaign_id, member_id=actor.member_id, rows=[])
    assert "only its signer can change" in omar.open(f"/rounds/{sent.round.id}/works").text
    assert (
        "only its signer can change"
        in LinkVisitor(app, OMAR).press("Upload your works list").enter_code().text
    )
    assert OMAR not in list_recipients("signoffs/receipt")
    revise(sent)
    assert "Replace list" in omar.open(omar.link).text


@pytest.mark.variation
def test_colleague_gets_changes_but_no_reminders(sent):
    later = replace(sent.staff, at=sent.staff.at + timedelta(days=2))
    db.run(requests.remind_request, later, round_id=sent.round.id, member_id=sent.members["Acme, Inc."])
    db.run(
        extend_round,
        sent.staff,
        round_id=sent.round.id,
        deadline=sent.round.deadline + timedelta(days=1),
        reason="Holiday",
        expected_deadline=sent.round.deadline,
    )
    assert len(read_mail(OMAR)) == 1
    first = get_token(OMAR)
    view = revise(sent)
    assert "the letter has changed" in read_mail(OMAR)[-1]
    assert is_live(first)
    db.run(cancel_round, sent.staff, round_id=view.id, reason="Overtaken")
    assert OMAR in list_recipients("signoffs/cancelled")


@pytest.mark.variation
@pytest.mark.parametrize("choice", [None, False])
def test_nobody_is_copied_unless_asked(letter, choice):
    add_colleague(letter)
    letter.send(copy_colleagues=choice)
    assert not read_mail(OMAR)


def test_nobody_is_copied_at_strict(office):
    add_colleague(office)
    configure(assurance="strict")
    office.send(copy_colleagues=True)
    assert not read_mail(OMAR)


def test_review_offers_copies_and_remembers_that_they_are_off(office_site):
    add_colleague(office_site.scenario)
    page = open_review(office_site)
    assert "Omar Diaz" in page
    press(office_site, page, 303, circulate="1")
    token = get_token(OMAR)
    press(office_site, open_review(office_site), 303, circulate="1", copy_colleagues="")
    assert not is_live(token)
    press(office_site, open_review(office_site), 303, send="1")
    assert list_recipients("signoffs/request").count(OMAR) == 1


@pytest.mark.variation
def test_draft_link_of_a_colleague_takes_comments_and_no_hand_over(app, letter):
    add_colleague(letter, name="")
    circulate(letter, copy_colleagues=True)
    omar = LinkVisitor(app, OMAR)
    assert "take over" not in omar.text
    assert "Which fees?" in omar.press("Add comment", comment="Which fees?").enter_code("Confirm").text


def test_colleague_signs_in_with_a_code_and_gets_no_earlier_case(sent):
    add_colleague(sent, LENA)
    for email, companies in (OMAR, [sent.members["Acme, Inc."]]), (LENA, []):
        grant = db.run(mailbox.open_session, anonymous_actor(), email=email)
        roles = db.read(mailbox.list_roles, anonymous_actor(), token=grant.token)
        assert [role.member_id for role in roles] == companies


@pytest.mark.variation
@pytest.mark.parametrize("stays_copied", [True, False])
def test_signer_hands_over_to_a_colleague(app, sent, stays_copied):
    grant = db.run(mailbox.open_session, anonymous_actor(), email=JANE)
    jane = LinkVisitor(app).press("Ask someone else to sign").enter_code()
    assert "Omar Diaz" in jane.text
    jane.press("Send request", person=OMAR, keep_copied="y" if stays_copied else "")
    assert (get_signer(sent).name, get_signer(sent).title) == ("Omar Diaz", "Manager")
    assert ("Its signer is Omar Diaz" in jane.open(jane.link).text) == stays_copied
    assert len(db.read(mailbox.list_roles, anonymous_actor(), token=grant.token)) == stays_copied
    assert "Thank you" in LinkVisitor(app, OMAR).sign().text


def test_change_of_signer_keeps_colleagues_and_copies_the_former_signer_on_request(sent):
    old, target = get_token(JANE), {"round_id": sent.round.id, "member_id": sent.members["Acme, Inc."]}
    db.run(requests.request_signature, sent.staff, **target, name="Lena Roth", email=LENA, keep_copied=True)
    assert not is_live(old)
    assert db.read(links.open_link, anonymous_actor(), token=get_token(JANE)).is_copy
    assert is_live(copy := get_token(OMAR))
    db.run(requests.resend_request, sent.staff, **target)
    assert not is_live(copy)
    assert is_live(get_token(OMAR))


def test_corrected_address_ends_at_once_and_its_letters_go_to_the_last_correction(
    app, office_on_each_database
):
    office = office_on_each_database
    set_contact(office, JANE)
    view = office.send()
    token = get_token(JANE)
    grant = start_code_session(token)
    set_contact(office, LENA)
    set_contact(office, NEW)
    assert not is_live(token)
    assert actor_at(app, grant, f"/rounds/{view.id}/sign").grant is None
    with pytest.raises(Forbidden):
        db.run(mailbox.open_session, anonymous_actor(), email=JANE)
    settle_endings(office)
    settle_endings(office)
    assert (get_signer(office).email, get_signer(office).sent_by_name) == (NEW, "Sam Lee")
    assert (len(read_mail(NEW)), read_mail(LENA)) == (1, [])


@pytest.mark.variation
def test_blank_contact_ends_nothing(office):
    set_contact(office, JANE)
    office.send()
    set_contact(office, "")
    assert is_live(get_token(JANE))


def test_ending_applies_to_one_company_and_not_to_later_requests(office):
    office.send(f"ACME, Jane Smith, {JANE}\nDelta Ltd, Jane Smith, {JANE}")
    db.run(end_access, office.staff, office.members["Acme, Inc."], JANE.upper())
    current = db.read(requests.list_letter_requests, office.staff, letter_id=office.letter.id)
    assert list(current) == [office.members["Delta Ltd"]]
    target = {"letter_id": office.letter.id, "member_id": office.members["Acme, Inc."]}
    db.run(requests.request_signature, office.staff, **target, name="Jane Smith", email=JANE)
    settle_endings(office)
    assert get_signer(office).email == JANE


def test_worker_appoints_no_signer_who_needs_a_step_up(office):
    set_contact(office, JANE)
    configure(assurance="strict")
    office.send()
    set_contact(office, NEW)
    settle_endings(office)
    assert get_signer(office) is None
    assert not read_mail(NEW)


@pytest.mark.variation
@pytest.mark.parametrize("is_open", [True, False])
def test_new_address_gets_a_link_and_learns_that_the_company_has_signed(app, letter, is_open):
    set_contact(letter, JANE)
    view = letter.send()
    LinkVisitor(app).sign()
    if not is_open:
        db.run(cancel_round, letter.staff, round_id=view.id, reason="Overtaken")
    set_contact(letter, NEW)
    settle_endings(letter)
    (email,) = read_mail(NEW)
    assert ("has already answered" in email) == is_open


@pytest.mark.variation
def test_letters_pass_to_the_new_contact_when_a_colleague_was_removed_too(letter):
    set_contact(letter, JANE)
    add_colleague(letter)
    letter.send(copy_colleagues=True)
    db.run(end_access, letter.staff, letter.members["Acme, Inc."], OMAR)
    set_contact(letter, NEW)
    settle_endings(letter)
    assert get_signer(letter).email == NEW


@pytest.mark.parametrize("links_replaced", [True, False])
def test_session_follows_a_colleague_who_becomes_the_signer_unless_it_had_ended(sent, links_replaced):
    grant = db.run(mailbox.open_session, anonymous_actor(), email=OMAR)
    staff = replace(sent.staff, at=anonymous_actor().at)
    target = {"round_id": sent.round.id, "member_id": sent.members["Acme, Inc."]}
    if links_replaced:
        db.run(requests.resend_request, staff, **target)
    db.run(requests.request_signature, staff, **target, name="Omar Diaz", email=OMAR)
    assert bool(db.read(mailbox.list_roles, anonymous_actor(), token=grant.token)) != links_replaced


@pytest.mark.variation
def test_new_address_is_asked_to_confirm_a_name_that_changed_with_it(app, letter):
    set_contact(letter, JANE)
    letter.send()
    LinkVisitor(app).sign()
    member = db.fetch(load_member, letter.members["Acme, Inc."])
    row = replace(MemberRow.from_view(member), contact_email=NEW, names={"en": "Wren Ltd"})
    db.run(edit_member, letter.staff, member_id=member.id, row=row, expected_digest=member.digest)
    jobs._handle_member_renamed(system_actor(letter.staff.at), {"member_id": member.id})
    settle_endings(letter)
    assert list_recipients("signoffs/name_corrected") == [NEW]
