"""A personal link follows its letter from comments to the end of the vote."""

import re
from dataclasses import replace
from datetime import timedelta

import pytest
import sqlalchemy as sa
import time_machine

from portal import db
from portal.campaigns import service as campaigns
from portal.core.errors import StepUpRequiredError
from portal.members.invitations.revocation import revoke_pending_invitations
from portal.sending.drafts import list_signers
from portal.sending.review import check_review
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.models import SignatureLink, SignatureRequest
from portal.signoffs.rounds.closing import abandon_letter, cancel_round, close_round
from portal.signoffs.rounds.reminders import send_link
from portal.signoffs.rounds.terms import RoundTerms
from tests.support.app import client_of
from tests.support.factories import configure
from tests.support.queued_mail import find_last, read_mail
from tests.support.rows import execute
from tests.support.scenarios.office import JANE, LINES, YAMADA, circulate, revise
from tests.support.sending.link_visitor import LinkVisitor


def manage(office, use_case, **arguments):
    """Run *use_case* as staff for Acme’s signature request."""
    member_id = office.members["Acme, Inc."]
    return db.run(use_case, office.staff, letter_id=office.letter.id, member_id=member_id, **arguments)


def go_to_stage(app, office, stage):
    """Ask for comments, open a vote or pass it, and return a browser in which Jane has entered a code."""
    circulate(office)
    if stage == "comments":
        return LinkVisitor(app).start_session()
    view = office.send(rule="1")
    jane = LinkVisitor(app).sign()
    if stage == "carried":
        db.run(close_round, office.staff, round_id=view.id)
    return jane


# --- Comments ---


@pytest.mark.variation
def test_status_lists_a_commenter_who_needs_a_new_invitation(app, letter):
    configure(second_factor_for_all=True)
    circulate(letter)
    staff, status = client_of(app, letter.staff), f"/campaigns/{letter.letter.campaign_id}/status"
    reason = "invitation to an account was revoked"
    assert reason not in staff.get(status).text
    db.run(revoke_pending_invitations, letter.staff)
    assert staff.get(status).text.count(reason) == 2
    manage(letter, send_link)
    assert staff.get(status).text.count(reason) == 1


@pytest.mark.variation
def test_circulating_emails_link_with_deadline_and_message_without_invitation(letter):
    circulate(letter)
    (email,) = read_mail(JANE)
    assert re.match(r"Please comment by \d+ \w+ \d{4}: Harbour fees – Acme, Inc.\n", email)
    assert "Thoughts?" in email
    assert letter.column("SELECT id FROM invitation") == []
    assert [signer.email for signer in db.read(list_signers, letter.staff, letter_id=letter.letter.id)] == [
        JANE,
        YAMADA,
    ]


@pytest.mark.variation
def test_circulating_again_emails_only_new_signers(letter):
    circulate(letter)
    circulate(letter, f"{LINES}\nDelta Ltd, Dan Roe, dan@delta.example")
    assert [len(read_mail(address)) for address in (JANE, "dan@delta.example")] == [1, 1]


@pytest.mark.variation
def test_first_comment_is_stored_only_after_emailed_code_is_entered(app, letter):
    circulate(letter)
    jane = LinkVisitor(app)
    part = jane.html.xpath("//option[starts-with(., 'Please keep')]/@value")[0]
    jane.press("Add comment", comment="Say which fees.", part=part).press("Confirm and send", email_code="0")
    assert (jane.status, letter.column("SELECT text FROM letter_comment")) == (422, [])
    jane.enter_code("Confirm and send")
    assert letter.column("SELECT section_id || '.' || block_id FROM letter_comment") == [part]
    assert "Say which fees." in jane.text
    assert "Upload your works list" in jane.follow("Back to letter").text
    assert jane.html.xpath("//*[@id=$part]", part=part)


@pytest.mark.variation
def test_comment_typed_before_the_vote_opened_is_still_stored(app, letter):
    circulate(letter)
    jane = LinkVisitor(app)
    letter.send()
    jane.press("Add comment", comment="Say which fees.").enter_code("Confirm and send")
    assert letter.column("SELECT text FROM letter_comment") == ["Say which fees."]


def test_comment_on_discarded_draft_is_rejected_and_redisplayed(app, letter):
    circulate(letter)
    jane = LinkVisitor(app)
    db.run(abandon_letter, letter.staff, letter_id=letter.letter.id)
    jane.press("Add comment", comment="Say which fees.").enter_code("Confirm and send")
    assert "no longer open for comments" in jane.text
    assert "Say which fees." in jane.text
    assert letter.column("SELECT text FROM letter_comment") == []


@pytest.mark.integration
def test_draft_link_without_a_code_reveals_neither_list_nor_comments(app, letter):
    circulate(letter)
    initial_text = LinkVisitor(app).text
    jane = LinkVisitor(app).press("Upload your works list").enter_code().upload()
    assert "list of 2 works has been submitted" in jane.text
    jane.press("Add comment", comment="Say which fees.")
    assert LinkVisitor(app).text == initial_text


@pytest.mark.integration
def test_works_delegate_page_hides_company_answer_and_signing(app, letter):
    letter.send()
    jane = LinkVisitor(app).start_session()
    jane.open(jane.link).press("Upload your works list").follow("Ask a colleague to upload the list")
    jane.press("Send request", name="Ren Oda", email="ren@acme.example")
    ren = LinkVisitor(app, "ren@acme.example").press("Upload your works list").enter_code().upload()
    assert "Thank you, you have finished" in ren.text
    assert not re.search("Sign again|Approve|no signer", ren.text)


def test_link_opens_draft_circulated_after_cancelled_vote(app, letter):
    view = letter.send()
    jane = LinkVisitor(app)
    db.run(cancel_round, letter.staff, round_id=view.id, reason="Too early")
    assert "Comment on the draft" not in jane.open(jane.link).text
    circulate(letter)
    assert "Comment on the draft" in jane.open(jane.link).text


# --- Revisions ---


@pytest.mark.integration
def test_first_link_and_its_session_act_on_the_latest_revision(app, letter):
    jane = go_to_stage(app, letter, "comments")
    letter.send()
    view = revise(letter)
    assert jane.open(jane.link).path == f"/rounds/{view.id}/sign"
    assert "cut the fees" in jane.text
    jane.press("Approve and sign", title="Counsel")
    assert letter.column("SELECT round_id FROM signoff") == [view.id]


@pytest.mark.variation
def test_revision_sends_each_company_one_email_with_the_reason(letter):
    letter.send()
    revise(letter)
    _request, email = read_mail(JANE)
    assert email.startswith("The letter has changed: please review and sign (Harbour fees)")
    assert "If your company has already answered, that answer no longer counts." in " ".join(email.split())
    assert "sign again" not in email
    assert "The board asked for more." in email


@pytest.mark.variation
def test_first_vote_shows_reason_for_changes_since_circulated_draft(app, letter):
    circulate(letter)
    revise(letter)
    email = read_mail(JANE)[-1]
    assert email.startswith("Please review and sign")
    assert "The board asked for more." in email
    (folded,) = LinkVisitor(app).html.xpath("//dl/following::details[@id='changes'][not(@open)]")
    reason = "asked to comment on revision 1. Changes and reasons The board asked for more."
    assert reason in " ".join(folded.text_content().split())


@pytest.mark.variation
def test_answer_submitted_after_recirculation_is_redisplayed(app, letter):
    letter.send()
    jane = LinkVisitor(app)
    letter.edit("keep the fees", "cut the fees")
    circulate(letter, note="The board asked for more.")
    jane.press("Approve and sign", title="Head of Licensing")
    assert "the letter has been revised" in jane.text
    assert "Head of Licensing" in jane.text


@pytest.mark.variation
def test_link_stored_by_version_0_2_opens_the_latest_round(app, letter):
    letter.send()
    execute(sa.update(SignatureRequest).values(is_per_round=True, link_id=None))
    execute(sa.update(SignatureLink).values(sent_at=None))
    jane = LinkVisitor(app)
    assert "keep the fees" in jane.text
    revise(letter)
    assert "cut the fees" in jane.open(jane.link).text


@pytest.mark.variation
def test_simple_letter_sends_only_request_code_and_receipt_before_issue(app, letter):
    view = letter.send(rule="1")
    LinkVisitor(app).sign()
    db.run(close_round, letter.staff, round_id=view.id)
    assert [email.partition("\n")[0] for email in read_mail(JANE)] == [
        "Please review and sign: Harbour fees – Acme, Inc.",
        "Your verification code: Harbour fees – Acme, Inc.",
        "Receipt for your answer: Harbour fees – Acme, Inc.",
    ]
    assert LinkVisitor(app).status == 200  # The receipt has a link of its own.


# --- Replacing and resending ---


@pytest.mark.integration
@pytest.mark.parametrize("stage", ["comments", "vote", "carried"])
@pytest.mark.parametrize("address", ["noah@acme.example", JANE])
def test_replaced_signer_loses_links_and_session_at_every_stage(app, letter, stage, address):
    jane = go_to_stage(app, letter, stage)
    manage(letter, requests.request_signature, name="Noah Kim", email=address)
    jane.open(f"/drafts/{letter.letter.id}/current")  # A session that has ended leads back to its link.
    assert (jane.path, jane.status) == (jane.link, 404)
    assert "Email me a new link" not in jane.text
    assert LinkVisitor(app, address).start_session().status == 200


@pytest.mark.variation
def test_signer_replaced_on_review_page_loses_link(app, letter):
    jane = go_to_stage(app, letter, "comments")
    letter.send(LINES.replace("Jane Smith", "Noah Kim"))
    assert jane.open(jane.link).status == 404


@pytest.mark.variation
def test_receipt_names_current_signer_when_email_address_is_shared(app, letter):
    letter.send()
    LinkVisitor(app).start_session()
    manage(letter, requests.request_signature, name="Noah Kim", email=JANE)
    receipt = LinkVisitor(app).sign().text
    assert "Noah Kim" in receipt
    assert "Jane Smith" not in receipt


@pytest.mark.variation
def test_resent_link_hides_declared_title_and_old_link_offers_replacement(app, letter):
    jane = go_to_stage(app, letter, "vote")
    manage(letter, requests.resend_request)
    assert not LinkVisitor(app).html.xpath("//input[@value='Counsel']")
    assert "We have sent a new link" in jane.open(jane.link).press("Email me a new link").text


@pytest.mark.integration
def test_link_resent_60_days_after_vote_still_works(app, letter):
    go_to_stage(app, letter, "carried")
    letter.staff = replace(letter.staff, at=letter.staff.at + timedelta(days=60))
    with time_machine.travel(letter.staff.at):
        manage(letter, requests.resend_request)
        assert read_mail(JANE)[-1].startswith("Your personal link: Harbour fees")
        assert "you do not need to do anything" in read_mail(JANE)[-1]
        assert "Receipt" in LinkVisitor(app).start_session().text


def test_expired_link_can_request_replacement_but_stays_expired(app, letter):
    circulate(letter)
    with time_machine.travel(letter.staff.at + timedelta(days=40)):
        jane = LinkVisitor(app)
        assert (jane.status, "Harbour fees" in jane.text) == (404, False)
        jane.press("Email me a new link")
        assert "keep the fees" in LinkVisitor(app).text
        assert jane.open(jane.link).status == 404
        statuses = {jane.open(jane.link).press("Email me a new link").status for _ in range(4)}
        assert 429 in statuses


# --- Scope ---


def test_comment_session_reaches_no_other_company_or_campaign(app, office, request):
    other_letter = office.letter
    circulate(office)
    jane = go_to_stage(app, request.getfixturevalue("letter"), "comments")
    for path in (f"/drafts/{other_letter.id}/current", f"/campaigns/{other_letter.campaign_id}/works"):
        assert jane.open(path).path == "/sign-in"
    link = find_last(YAMADA, r"/sign/[\w-]+")
    assert jane.open(link).path == link


@pytest.mark.integration
def test_code_session_cannot_access_works_or_sign_after_strict_revision(app, letter):
    jane = go_to_stage(app, letter, "vote")
    revise(letter, strict=True)
    assert jane.open(f"/campaigns/{letter.letter.campaign_id}/works").path == "/sign-in"
    assert "Approve and sign" not in jane.open(jane.link).text


def test_raising_campaign_to_strict_blocks_works_but_not_receipt_for_code_session(app, letter):
    jane = go_to_stage(app, letter, "carried")
    receipt, works = jane.path, f"/campaigns/{letter.letter.campaign_id}/works"
    assert jane.open(works).path == works
    campaign = db.read(campaigns.get_campaign, letter.staff, letter.letter.campaign_id)
    fields = {name: getattr(campaign, name) for name in ("title", "addressee", "summary", "order_rule")}
    db.run(campaigns.update_campaign, letter.staff, campaign_id=campaign.id, **fields, strict=True)
    assert jane.open(receipt).path == receipt
    assert jane.open(works).path == "/sign-in"


# --- Settings that need accounts ---


@pytest.mark.variation
@pytest.mark.parametrize(
    ("setting", "warning", "role"),
    [("two_people", "a colleague must prepare", "manager"), ("second_factor_for_all", "two-step", "viewer")],
)
def test_sending_invites_when_a_setting_needs_accounts(app, letter, setting, warning, role):
    configure(**{setting: True})
    terms = RoundTerms(letter.staff.at + timedelta(days=7))
    checks = db.read(check_review, letter.staff, review=letter.review(), rule="1", terms=terms)
    warns = any(warning in check.located_message.render("en") for check in checks)
    assert warns == (setting == "two_people")
    letter.send()
    assert [role in str(roles) for roles in letter.column("SELECT roles FROM invitation")] == [True, True]
    assert LinkVisitor(app).follow("Set up your account").status == 200


def test_inviting_a_manager_for_the_two_person_rule_needs_step_up(letter):
    configure(two_people=True)
    with pytest.raises(StepUpRequiredError):
        letter.send(actor=replace(letter.staff, proof=None))


@pytest.mark.integration
@pytest.mark.parametrize(
    ("stage", "by_staff"), [("vote", True), ("comments", False), ("vote", False), ("carried", False)]
)
def test_signer_gets_an_invitation_once_two_step_verification_is_required(app, letter, stage, by_staff):
    go_to_stage(app, letter, stage)
    configure(second_factor_for_all=True)
    if by_staff:
        manage(letter, requests.resend_request)
    else:
        LinkVisitor(app).press("Email me a new link")
    invitation = LinkVisitor(app).html.xpath("//main//a[starts-with(@href, '/invitation/')]/@href")[0]
    assert LinkVisitor(app).open(invitation).status == 200
