"""Sending an issued letter to its recipient, through the pages, the API, the worker and an SMTP server."""

import email
import io
import re
from dataclasses import dataclass, replace
from datetime import timedelta
from email import policy
from functools import partial

import lxml.html
import pytest
import sqlalchemy as sa
from flask import Flask

from portal import db
from portal.api.auth import tokens
from portal.api.rest.scopes import Scope
from portal.campaigns import service as campaigns
from portal.campaigns.letter_options import LetterOptions
from portal.campaigns.models import Campaign
from portal.core.digest import digest_bytes
from portal.core.errors import Conflict, NotFound, ValidationError
from portal.core.ids import new_id
from portal.core.letter.address_blocks import get_block
from portal.correspondence import email_draft, email_outcomes, entries, letter_email, service
from portal.correspondence.chronology import get_chronology
from portal.correspondence.demand_status import Assessment
from portal.correspondence.earlier_addresses import load_earlier_addresses
from portal.correspondence.escalation import case_file
from portal.correspondence.letter_email import LetterEmail
from portal.correspondence.models import Delivery
from portal.document.blocks import build_sections
from portal.document.document import Block, BlockKind, Document
from portal.drafting.models import Letter
from portal.letters import service as letters
from portal.letters import supplements
from portal.letters.file_names import build_file_name
from portal.letters.record.schema import EditionKind
from portal.notifications import bounces, mailer, outbox
from portal.notifications.content import composition
from portal.notifications.delivery import InboxMailer, deliver_due
from portal.notifications.failures.warning import get_mail_warning
from portal.notifications.models import Message
from portal.ops.backup.file_refs import list_referenced_digests
from portal.signoffs.answers.service import withdraw_signoff
from tests.support.actors import system_now
from tests.support.app import client_of, create_test_app
from tests.support.client import read_form
from tests.support.html_checks import page, text_of
from tests.support.letters.finished_pdf import read_pages
from tests.support.letters.issued import IssuedLetterFixture, issue_or_restore
from tests.support.notifications.queue import make_report
from tests.support.notifications.relay import Relay
from tests.support.queued_mail import list_message_rows
from tests.support.races import run_in_race

TO, CC = "legal@recipient.example", "counsel@firm.example"
PRESS, GONE = "desk@courier.example", "gone@recipient.example"


@dataclass
class Office:
    """An application with an issued letter and a mail server."""

    app: Flask
    issued: IssuedLetterFixture
    relay: Relay

    def __post_init__(self):
        self.letter, self.installation = self.issued.letter, self.issued.installation
        self.path, self.status = f"/issues/{self.letter.id}/send", f"/rounds/{self.letter.round_id}"
        self.client = client_of(self.app, self.issued.scenario.staff)
        self.discard_other_mail()

    @property
    def staff(self):
        return self.issued.scenario.staff

    def discard_other_mail(self):
        others = sa.delete(Message).where(Message.template != outbox.COVER_NOTE)
        db.run(lambda session, _actor: session.execute(others), system_now())

    def send(self, *to, cc=(), installation=None, edition=None, **arguments):
        actor = replace(self.staff, at=system_now().at)
        message = LetterEmail(to=to or [TO], cc=cc, edition=edition and EditionKind(edition))
        return self.issued.run(
            letter_email.send_letter,
            actor,
            email=message,
            installation=installation or self.installation,
            **arguments,
        )

    def work(self):
        """Deliver due email and record the outcomes until none remain, as the worker does."""
        while deliver_due(system_now().at) + db.run(email_outcomes.record_outcomes, system_now()):
            pass

    def received(self, address=TO):
        contents = (content for recipient, content in self.relay.messages if recipient == address)
        return [email.message_from_bytes(content, policy=policy.default) for content in contents]

    def correspondence(self, actor=None, **arguments):
        return self.issued.run(
            service.get_issue_correspondence, actor, today=system_now().at.date(), **arguments
        )

    def states(self):
        return [delivery.state for delivery in self.correspondence().deliveries]

    def read(self, path):
        return text_of(page(self.client.get(path, follow_redirects=True).text))

    def open_form(self, path=None):
        (form,) = lxml.html.fromstring(self.client.get(path or self.path).text).xpath("//main//form")
        return read_form(form)

    def edition(self, issue):
        """Return the PDF of the recipient edition of *issue*."""
        (edition,) = (edition for edition in issue.editions if edition.edition == "addressee")
        return self.installation.files.get(edition.file_digest)


@pytest.fixture
def office(tmp_path, database, make_scenario, relay):
    app = create_test_app(tmp_path, mail=relay.url, mail_from="portal@alliance.example")
    return Office(app, issue_or_restore(make_scenario, app.extensions["rensho-installation"], 4), relay)


@pytest.mark.integration
def test_cover_email_is_in_recipient_language(app, sqlite_database, make_scenario):
    scenario, installation = make_scenario(4, officers=1), app.extensions["rensho-installation"]
    options = LetterOptions(recipient_language="en")
    db.run(campaigns.set_letter_options, scenario.staff, campaign_id=scenario.campaign_id, options=options)
    draft = IssuedLetterFixture(scenario, installation).run(
        email_draft.build_draft, scenario.staff, installation=installation
    )
    assert (draft.issue.editions[0].projection["prevails"], draft.language) == ("ja", "en")


@pytest.mark.integration
def test_statement_is_sent_in_its_only_edition(tmp_path, sqlite_database, make_scenario):
    relay = Relay()
    app = create_test_app(tmp_path, mail=relay.url, mail_from="portal@alliance.example")
    scenario = make_scenario(4, officers=1)
    unaddressed = sa.update(Campaign).values(addressee={"names": {}, "address": {}})
    db.run(lambda session, _actor: session.execute(unaddressed), scenario.staff)
    db.run(lambda session, _actor: session.execute(sa.update(Letter).values(brief={})), scenario.staff)
    office = Office(app, IssuedLetterFixture(scenario, app.extensions["rensho-installation"]), relay)
    assert office.path in office.client.get(office.status, follow_redirects=True).text
    path = f"{office.path}?edition=addressee"
    assert "edition=addressee" not in office.client.get(office.path).text
    assert office.client.post(path, data=office.open_form(path) | {"to": TO, "cc": CC}).status_code == 303
    office.work()
    (edition,) = office.letter.editions
    for (message,) in map(office.received, (TO, CC)):
        assert next(message.iter_attachments()).get_content() == office.installation.files.get(
            edition.file_digest
        )
    assert TO in office.read(office.status)
    assert TO in office.read(f"/deliveries/{office.correspondence().deliveries[0].id}")
    by_post = f"/issues/{office.letter.id}/deliveries/new"
    assert "/addressee/" not in office.client.get(by_post).text
    assert (
        office.client.post(by_post, data=office.open_form(by_post) | {"to_text": "Agency"}).status_code == 303
    )
    assert office.client.get(f"/issues/{office.letter.id}/responses/new").status_code == 409
    relay.stop()
    office.issued.run(letters.withdraw_issue, reason="Settled.")
    assert "is no longer in effect" in office.read(office.path)


def test_draft_has_us_date_and_shortened_subject(office, monkeypatch):
    changes = {
        "date": "2026-11-21",
        "languages": ["en"],
        "prevails": "en",
        "presentation": {"spelling": "us"},
        "subject": {"en": "x" * 500},
    }
    editions = [replace(one, projection={**one.projection, **changes}) for one in office.letter.editions]
    issue = replace(office.letter, editions=tuple(editions))
    monkeypatch.setattr(email_draft, "get_correspondence_issue", lambda *_args, **_kwargs: issue)
    draft = office.issued.run(email_draft.build_draft, office.staff, installation=office.installation)
    assert "dated November 21, 2026." in draft.main.note.text
    assert "x" * 500 in draft.main.note.text
    assert len(draft.subject) == 255
    assert draft.subject.endswith(f"({issue.reference})")


@pytest.mark.variation
@pytest.mark.parametrize("language", ["en", "ja"])
def test_cover_note_reuses_salutation_except_in_japanese(office, monkeypatch, language):
    lines = ("By email: legal@lumen.example", "Dear **Minister**", "Write to us at info@guild.example today.")
    sections = build_sections(Block("", BlockKind.paragraph, line) for line in lines)
    text = Document(
        languages=(language,), prevails=language, subject={language: "Fees"}, sections={language: sections}
    )
    changes = {**text.as_json(), "presentation": {"recipient_language": language}}
    editions = [replace(one, projection={**one.projection, **changes}) for one in office.letter.editions]
    issue = replace(office.letter, editions=tuple(editions))
    monkeypatch.setattr(email_draft, "get_correspondence_issue", lambda *_args, **_kwargs: issue)
    draft = office.issued.run(email_draft.build_draft, office.staff, installation=office.installation)
    assert draft.main.note.text.startswith("Dear Minister\n\n") == (language == "en")
    assert email_draft.find_printed_address(draft) == "legal@lumen.example"
    assert "legal@lumen.example" not in email_draft.propose_email(draft)["to"], "a program gets no guess"


def attachments(message):
    return {part.get_filename(): part.get_content() for part in message.iter_attachments()}


@pytest.mark.both_databases
def test_recipient_and_copy_get_their_own_emails_once_and_bounce_is_reported(office):
    reference, form = office.letter.reference, office.open_form()
    other_tab = {**office.open_form(), "to": "press@recipient.example"}
    assert f"/verify/{reference}" in form["note"]
    form |= {"to": f'"Doe, Jane" <{TO}>', "cc": f"{CC}; {CC}", "subject": "Ours\r\nBcc: x@y.example"}
    form["note"] += "\n<b>{{ 1 + 1 }}</b>"
    assert [office.client.post(office.path, data=form).status_code for _ in range(2)] == [303, 303]
    conflict = office.client.post(office.path, data=other_tab)
    assert conflict.status_code == 409
    assert "press@recipient.example" in conflict.text
    for to, cc in ((TO, []), ("press@recipient.example", [CC])):
        with pytest.raises(Conflict, match="already been emailed"):
            office.send(to, cc=cc)
    assert office.states() == ["queued", "queued"]
    assert not office.correspondence().is_delivered

    office.work()
    assert office.relay.recipients == [TO, CC]
    for edition, delivery in zip(office.letter.editions, office.correspondence().deliveries, strict=True):
        (message,) = office.received(delivery.to_text)
        assert attachments(message) == {
            build_file_name(edition.projection): office.installation.files.get(edition.file_digest)
        }
        assert message["To"] == delivery.to_text
        assert (message["Cc"], message["Bcc"], message["Auto-Submitted"]) == (None, None, None)
        assert (delivery.state, delivery.tracking) == ("dispatched", message["Message-ID"])
    assert {sent.tracking for sent in office.correspondence(office.issued.member(0)).deliveries} == {None}
    branding = mailer.get_mailer().branding()
    assert message["Reply-To"] == branding.contact
    signature = "\n".join(branding.format_signature(message["Content-Language"]))
    for address, note in ((TO, form["note"]), (CC, form["copy_note"])):
        body = office.received(address)[0].get_body(("plain",)).get_content()
        assert body.split() == f"{note} {'-' * 30} {signature}".split()
    assert office.correspondence().is_delivered

    bounces.process_bounces(
        system_now(), make_report(office.received()[0]["Message-ID"], "clerk@group.example")
    )
    office.work()
    assert office.states() == ["dispatched", "dispatched"]
    assert "forwards to: clerk@group.example" in office.read(office.status)
    assert any(row.context.get("is_partial") for row in list_message_rows())
    already_sent = len(office.relay.recipients)

    report = make_report(office.received()[0]["Message-ID"], TO)
    for _ in range(2):
        bounces.process_bounces(system_now(), report)
        office.work()
    assert office.states() == ["failed", "dispatched"]
    assert office.correspondence().needs_sending
    for path in (office.status, f"/campaigns/{office.letter.campaign_id}/correspondence"):
        assert re.search(f"Not delivered to {TO}.*Reason: .*no such user", office.read(path))
    notices = office.relay.recipients[already_sent:]
    assert len(notices) == len(set(notices)) > 0
    assert "no such user" in office.received(notices[0])[-1].get_body(("plain",)).get_content()

    retry = office.open_form()
    assert (retry["to"], retry["note"].split()) == (TO, form["note"].split())
    assert office.client.post(office.path, data=retry | {"new_readers": TO}).status_code == 303
    office.work()
    assert (len(office.received()), office.correspondence().failures) == (2, ())


@pytest.mark.integration
@pytest.mark.both_databases
def test_concurrent_requests_send_once(office):
    results = run_in_race(office.send, office.send)
    assert sum(isinstance(result, Conflict) for result in results) == 1
    assert office.states() == ["queued"]


def test_rejected_cc_fails_alone_is_hidden_from_members_and_cannot_be_resent_from_the_log(office):
    office.relay.replies[f"RCPT TO:<{CC}>"] = "550 5.7.1 blocked"
    _, copy = office.send(cc=[CC])
    office.work()
    letter = office.correspondence()
    assert letter.is_delivered
    assert [(failed.to_text, failed.note) for failed in letter.failures] == [(CC, "550 5.7.1 blocked")]

    signer = office.issued.member(0)
    assert [(item.to_text, item.cover_note) for item in office.correspondence(signer).deliveries] == [
        (TO, None)
    ]
    with pytest.raises(NotFound):
        db.read(service.get_delivery, signer, delivery_id=copy.id)

    (logged,), _ = db.read(outbox.list_messages, office.staff, state="failed")
    assert (logged.repeatable, db.read(get_mail_warning, system_now()).failed) == (False, 0)
    with pytest.raises(Conflict, match="Correspondence tab"):
        db.run(outbox.resend_message, office.staff, message_id=logged.id)


@pytest.mark.variation
def test_invalid_addresses_and_oversized_letter_are_rejected(office, monkeypatch):
    too_many = [f"user{number}@recipient.example" for number in range(letter_email.MAX_ADDRESSES + 1)]
    for to in (["legal"], [" , "], [f"{TO}\r\nBcc: {CC}"], [f"jane {TO}"], too_many):
        with pytest.raises(ValidationError):
            office.send(*to)
    with pytest.raises(ValidationError):
        office.send("", cc=[CC])
    rejected = office.client.post(
        office.path, data={**office.open_form(), "to": TO, "cc": "firm", "note": "Mine"}
    )
    assert rejected.status_code == 422
    assert "“firm” is not a valid email address" in rejected.text
    assert "Mine</textarea>" in rejected.text

    monkeypatch.setattr(composition, "MAX_ATTACHMENT_BYTES", len(office.edition(office.letter)) - 1)
    assert "too large to email" in office.read(office.path)
    with pytest.raises(Conflict, match="too large"):
        office.send()
    assert office.states() == []


@pytest.mark.integration
def test_supplement_is_attached_and_withdrawal_stops_queued_and_new_emails(office):
    supplement = office.issued.issue_supplement(3)
    office.discard_other_mail()
    office.send()
    office.work()
    expected = {
        build_file_name(issue.editions[0].projection): office.edition(issue)
        for issue in (office.letter, supplement)
    }
    assert attachments(office.received()[0]) == expected
    assert office.correspondence(issue_id=supplement.id).is_delivered
    assert office.open_form(f"/issues/{supplement.id}/send")["to"] == ""

    office.send(CC, edition="addressee")
    office.send("third@firm.example", edition="addressee", issue_id=supplement.id)
    office.issued.run(letters.withdraw_issue, reason="Settled.")
    office.discard_other_mail()
    office.work()
    assert office.received(CC) == office.received("third@firm.example") == []
    assert "not sent because the letter or a supplement was withdrawn" in office.read(office.status)
    for issue in (office.letter, supplement):
        with pytest.raises(Conflict, match=f"{office.letter.reference} is no longer in effect"):
            office.send("fourth@firm.example", issue_id=issue.id)


@pytest.mark.integration
def test_old_tab_of_a_withdrawn_letter_leads_to_correspondence_with_the_typed_note(office):
    entries = office.open_form() | {"to": TO, "note": "We look forward to Tuesday."}
    office.issued.run(letters.withdraw_issue, reason="Settled.")
    opened, posted = office.client.get(office.path), office.client.post(office.path, data=entries)
    for response in (opened, posted):
        assert (response.status_code, "<h1>Correspondence</h1>" in response.text) == (409, True)
        assert f"{office.letter.reference} is no longer in effect." in response.text
    assert entries["note"] in posted.text
    assert office.states() == []


@pytest.mark.integration
def test_later_letter_starts_with_the_corrected_first_delivery(office):
    def get_addresses(issue):
        form = office.open_form(f"/issues/{issue.id}/send")
        return form["to"], form["cc"]

    def store(**changes):
        stored = db.fetch(campaigns.load_campaign, office.letter.campaign_id).addressee
        update = sa.update(Campaign).values(addressee={**stored, **changes})
        db.run(lambda session, _actor: session.execute(update), system_now())

    mistyped, corrected = "baord@recipient.example", "board@recipient.example"
    store(email=mistyped)
    assert get_addresses(office.letter) == (mistyped, "")
    office.relay.replies[f"RCPT TO:<{mistyped}>"] = "550 5.1.1 no such user"
    office.send(TO, mistyped, cc=[CC])
    office.work()
    assert get_addresses(office.letter) == (mistyped, "")
    office.send(corrected, edition="addressee")
    office.send("deputy@recipient.example", edition="addressee")
    assert get_addresses(office.letter) == ("", "")
    assert get_addresses(office.issued.issue_follow_up()) == (f"{TO}, {corrected}", "")


def update_campaign(office, **values):
    db.run(lambda session, _actor: session.execute(sa.update(Campaign).values(**values)), system_now())


def test_to_is_filled_in_only_for_exactly_the_same_printed_address(office):
    def load(printed):
        edition = office.letter.editions[0]
        edition = replace(edition, projection={**edition.projection, "addressee": printed})
        deliveries = office.correspondence().deliveries
        return db.fetch(load_earlier_addresses, replace(office.letter, editions=(edition,)), deliveries)

    desk, printed = "desk@recipient.example", office.letter.editions[0].projection["addressee"]
    blocks = {code: get_block(printed, code) for code in printed["names"]}
    joint = {code: {**one, "lines": [*one["lines"], "", "Vega Labs, Inc."]} for code, one in blocks.items()}
    edited = {**printed, "blocks": joint}
    office.send()
    update_campaign(office, addressee={**printed, "email": desk})
    assert [load(one).to for one in (printed, edited)] == [[TO], [desk]]
    update_campaign(office, is_email_outdated=True)
    assert (load(edited).to, load(edited).stored, list(load(edited).last)) == ([], desk, [TO])
    assert f"stored with the campaign: {desk}" in office.read(office.path)


def test_later_addressees_and_copies_are_one_offs(office):
    office.send(TO, cc=[CC])
    office.send(PRESS, edition="public")
    supplement = office.issued.issue_supplement(3)
    for path in (f"{office.path}?again=1", f"/issues/{supplement.id}/send"):
        form = office.open_form(path)
        assert (form["to"], form["cc"]) == (TO, "")
    assert form["subject"].startswith(("Supplement: ", "【追補】"))
    assert f"{PRESS} · Public edition" in office.read(office.path)
    sent = office.issued.run(
        letter_email.send_letter, email=LetterEmail(), installation=office.installation, again=True
    )
    assert describe(sent) == [(TO, False, False)]


def list_problem_fields(office, message, **arguments):
    with pytest.raises(ValidationError) as error:
        office.issued.run(
            letter_email.send_letter, email=message, installation=office.installation, **arguments
        )
    return [problem.where for problem in error.value.problems]


def describe(deliveries):
    return [(one.to_text, one.is_copy, one.is_public_edition) for one in deliveries]


def test_copy_that_failed_is_proposed_again(office):
    office.relay.replies[f"RCPT TO:<{CC}>"] = "550 5.7.1 blocked"
    office.client.post(office.path, data=office.open_form() | {"to": TO, "cc": CC, "copy_note": "For you."})
    office.work()
    retry = office.open_form()
    assert (retry["to"], retry["cc"], retry["copy_note"].strip()) == ("", CC, "For you.")
    office.client.post(office.path, data=retry)
    office.work()
    assert describe(office.correspondence().deliveries) == [(TO, False, False), *[(CC, True, True)] * 2]


def bounce(office, *to, **arguments):
    """Send an email that the mail server refuses for `GONE`."""
    office.relay.replies[f"RCPT TO:<{GONE}>"] = "550 5.1.1 no such user"
    office.discard_other_mail()
    office.send(*to, edition="addressee", **arguments)
    office.work()


def list_send_todos(office):
    return lxml.html.fromstring(office.client.get("/").text).xpath(
        "//main//a[contains(@href, '/send')]/@href"
    )


def test_bounce_outlasts_other_emails_until_it_is_voided(office):
    bounce(office, TO, GONE)
    office.send(TO, again=True)
    office.send(PRESS, cc=[CC], edition="public")
    office.work()
    (failed,) = office.correspondence().failures
    assert f"Not delivered to {GONE}" in office.read(office.status)
    assert (list_send_todos(office), office.open_form()["to"]) == ([office.path], GONE)
    assert f"{failed.id}/void" in office.client.get(office.status, follow_redirects=True).text
    entry = {"campaign_id": office.letter.campaign_id, "entry_id": failed.id}
    db.run(entries.void_entry, office.staff, reason="She has left.", **entry)
    assert (list_send_todos(office), office.open_form(f"{office.path}?again=1")["to"]) == ([], TO)


@pytest.mark.variation
def test_retry_to_one_failed_address_leaves_the_other_failure(office):
    office.relay.replies[f"RCPT TO:<{TO}>"] = "550 5.2.2 mailbox full"
    bounce(office, TO, GONE)
    office.send(TO)
    assert [one.to_text for one in office.correspondence().failures] == [GONE]


@pytest.mark.integration
def test_bounce_of_a_letter_with_its_supplement_is_one_task(office):
    supplement = office.issued.issue_supplement(3)
    path = f"/issues/{supplement.id}/send"
    subject = office.open_form(path)["subject"]
    bounce(office, GONE)
    assert list_send_todos(office) == [office.path]
    assert office.open_form(path)["subject"] == subject
    assert office.client.post(office.path, data=office.open_form() | {"to": TO}).status_code == 303
    office.work()
    assert (len(attachments(office.received()[0])), list_send_todos(office)) == (2, [])


def test_correction_of_a_further_email_is_a_further_email(office):
    office.send()
    bounce(office, GONE, again=True)
    (path,) = list_send_todos(office)
    assert office.client.post(path, data=office.open_form(path) | {"to": TO}).status_code == 303
    letter = office.correspondence()
    assert ([one.is_further for one in letter.deliveries], letter.failures) == ([False, True, True], ())


def test_copy_omits_an_unpublished_supplement_as_its_note_says(office):
    office.issued.issue_supplement(3)
    office.issued.run(supplements.withdraw_name, office.issued.member(0))
    (link,) = lxml.html.fromstring(office.client.get(office.path).text).xpath(
        "//a[.='Unsealed copy of the letter']/@href"
    )
    preview = office.client.get(link).data
    _, copy = office.send(cc=[CC])
    office.discard_other_mail()
    office.work()
    assert "are not counted here" in copy.cover_note
    for pdf in (preview, *attachments(office.received(CC)[0]).values()):
        assert re.findall(r"Company(\d)", "".join(read_pages(pdf))) == ["2"]


@pytest.mark.parametrize("has_supplement_row", [False, pytest.param(True, marks=pytest.mark.variation)])
def test_record_says_that_cc_got_only_the_unsealed_copy(office, monkeypatch, has_supplement_row):
    def record_as_release_3(session, _actor):
        row = session.get_one(Delivery, copy.id)
        values = {column.key: getattr(row, column.key) for column in Delivery.__table__.columns}
        session.add(Delivery(**values | {"id": new_id(), "issue_id": supplement.id, "exhibit_files": None}))

    supplement, case = office.issued.issue_supplement(3), {"campaign_id": office.letter.campaign_id}
    for issue in (office.letter, supplement):
        office.issued.run(letters.publish_issue, issue_id=issue.id)
    office.issued.run(supplements.withdraw_name, office.issued.member(0))
    _, copy = office.send(cc=[CC])
    assert db.fetch(lambda session: session.query(Delivery).filter_by(to_text=CC).count()) == 1
    if has_supplement_row:
        db.run(record_as_release_3, system_now())
    office.discard_other_mail()
    office.work()
    (pdf,) = attachments(office.received(CC)[0]).values()
    assert (copy.unsealed_copy.digest, copy.exhibit_files) == (digest_bytes(pdf), ())
    assert [one.to_text for one in office.correspondence(issue_id=supplement.id).deliveries] == [TO]
    events = db.read(get_chronology, office.staff, zone="UTC", **case).events
    assert [(one.issue.id, one.details[2].render("en")) for one in events if CC in one.details] == [
        (office.letter.id, "Unsealed copy of the letter")
    ]
    assert "Unsealed copy of the letter" in office.read(f"/deliveries/{copy.id}")
    monkeypatch.setattr(case_file.bundle_tasks, "collect_bundle_files", lambda *_args, **_kwargs: [{}])
    bundle = db.read(case_file._collect_files, office.staff, installation=office.installation, **case)
    (path,) = (path for path in bundle if re.search(r"email-\d.txt", path) and b"Cc: " in bundle[path]())
    assert b"Edition: unsealed copy" in bundle[path]()
    assert bundle[path.replace(".txt", ".unsealed-copy.pdf")]() == pdf


def test_new_reader_of_the_recipient_edition_is_confirmed_and_gets_the_typed_note(office):
    office.send(TO, cc=[CC])
    assert list_problem_fields(office, LetterEmail(to=[TO, CC]), again=True) == ["edition"]
    again = f"{office.path}?again=1"
    form = office.open_form(again) | {"to": f"{TO}, {CC}, {PRESS}", "note": "As you asked."}
    asked = office.client.post(again, data=form)
    boxes = lxml.html.fromstring(asked.text).xpath("//input[@name='new_readers'][not(@checked)]/@value")
    assert (asked.status_code, boxes) == (422, [CC, PRESS])
    assert office.client.post(again, data=form | {"new_readers": CC}).status_code == 422
    assert office.client.post(again, data=form | {"new_readers": boxes}).status_code == 303
    sent = office.correspondence().deliveries[2:]
    assert describe(sent) == [(address, False, False) for address in (TO, CC, PRESS)]
    assert {one.cover_note for one in sent} == {"As you asked."}


def test_only_addresses_with_the_recipient_edition_are_proposed_if_editions_differ(office):
    docket = "docket@recipient.example"
    office.send(TO, docket)
    office.send(docket, edition="public", again=True)
    assert office.open_form(f"{office.path}?again=1")["to"] == TO
    office.send(TO, edition="public", again=True)
    sent = office.issued.run(
        letter_email.send_letter, email=LetterEmail(), installation=office.installation, again=True
    )
    assert describe(sent) == [(TO, False, True), (docket, False, True)]


def test_note_or_address_that_could_not_go_as_entered_is_rejected(office):
    office.send()
    for message, field in (
        (LetterEmail(to=[], cc=[CC], note="For you."), "note"),
        (LetterEmail(to=[TO], copy_note="For you."), "copy_note"),
        (LetterEmail(to=[TO], cc=[TO.upper()]), "cc"),
    ):
        assert list_problem_fields(office, message, again=True) == [field]


def withdraw(office, member):
    db.run(withdraw_signoff, office.issued.member(member), round_id=office.letter.round_id, key=new_id())


def test_withdrawal_shows_the_page_again_and_updates_the_note_of_a_retry(office):
    form = office.open_form() | {"to": TO, "cc": CC}
    for name in ("note", "copy_note"):
        form[name] = f"As promised.\n\n{form[name].strip()}"
    withdraw(office, 0)
    refused = office.client.post(office.path, data=form)
    assert (refused.status_code, office.states()) == (409, [])
    form = read_form(lxml.html.fromstring(refused.text).xpath("//main//form")[0])
    for name in ("note", "copy_note"):
        assert re.search("(?s)As promised.*1 member has withdrawn.*now has 2 signatories", form[name])

    office.relay.replies[f"RCPT TO:<{TO}>"] = "550 5.1.1 no such user"
    assert office.client.post(office.path, data=form).status_code == 303
    office.discard_other_mail()
    office.work()
    withdraw(office, 2)
    (retry,) = office.send("right@recipient.example", edition="addressee")
    assert retry.cover_note.startswith("As promised.")
    assert re.findall(r"(\d) members? ha|now has (\d)", retry.cover_note) == [("2", ""), ("", "1")]


def test_copy_omits_a_removed_name_and_the_sealed_public_edition_needs_a_confirmation(office):
    office.send()
    stale = office.open_form() | {"cc": CC}
    office.issued.run(supplements.withdraw_name, office.issued.member(0))
    assert office.client.post(office.path, data=stale).status_code == 409
    assert office.client.post(office.path, data=office.open_form() | {"cc": CC}).status_code == 303
    office.discard_other_mail()
    office.work()
    (pdf,) = attachments(office.received(CC)[0]).values()
    assert re.findall(r"Company(\d)", "".join(read_pages(pdf))) == ["2"]
    assert digest_bytes(pdf) in db.read(list_referenced_digests, office.staff, where=db.PERMANENT_FILES)

    assert list_problem_fields(office, LetterEmail(to=[PRESS], edition=EditionKind.public)) == [
        "accept_withheld"
    ]
    path = f"{office.path}?edition=public"
    assert "withheld after it was issued: Company 0" in office.read(path)
    form = office.open_form(path) | {"to": PRESS, "accept_withheld": "y"}
    assert office.client.post(path, data=form).status_code == 303


@pytest.mark.both_databases
def test_further_email_asks_for_a_reply_and_leaves_the_first_delivery(office):
    again, case = f"{office.path}?again=1", f"/campaigns/{office.letter.campaign_id}"
    first_subject = office.open_form()["subject"]
    assert office.open_form(again)["subject"] == first_subject
    office.send(cc=[CC])
    office.work()
    before = office.correspondence()
    assert again in office.client.get(f"{case}/next").text
    form = office.open_form(again)
    assert (form["to"], form["cc"], form["subject"]) == (TO, "", f"Further to our letter: {first_subject}")
    assert ["your reply" in form[name] for name in ("note", "copy_note")] == [True, False]
    assert office.client.post(again, data=form | {"cc": CC}).status_code == 303
    office.work()
    after = office.correspondence()
    assert (after.deliveries[:2], after.demands) == (before.deliveries, before.demands)
    assert describe(after.deliveries[2:]) == describe(before.deliveries)
    assert [one.is_further for one in after.deliveries] == [False, False, True, True]
    assert office.received()[-1]["Subject"] == form["subject"]
    assert (
        office.read(f"{case}/correspondence").count(f"Further email about {office.letter.reference} sent")
        == 2
    )
    reply = {"received_at": system_now().at, "from_text": "Counsel", "summary": "No."}
    assessed = {one.demand.number: Assessment.refused for one in after.demands}
    office.issued.run(
        service.record_response, replace(office.staff, at=system_now().at), assessed=assessed, **reply
    )
    assert "your reply" not in office.open_form(again)["note"]


@pytest.mark.variation
def test_repeated_address_needs_one_confirmation_and_failed_further_email_can_be_retried(office):
    office.send()
    office.work()
    with pytest.raises(Conflict, match="set “again”"):
        office.send()
    form = office.open_form() | {"to": TO, "note": "Please reply."}
    asked = office.client.post(office.path, data=form)
    assert (asked.status_code, 'name="again"' in asked.text, len(office.states())) == (422, True, 1)
    office.relay.replies[f"RCPT TO:<{TO}>"] = "550 5.2.2 mailbox full"
    assert office.client.post(office.path, data=form | {"again": "y"}).status_code == 303
    office.work()
    assert office.correspondence().is_delivered
    events = office.read(f"/campaigns/{office.letter.campaign_id}/correspondence")
    assert f"Further email about {office.letter.reference} was not delivered" in events
    for path in (office.path, f"{office.path}?again=1"):
        retry = office.open_form(path)
        assert (retry["to"], retry["note"].strip()) == (TO, "Please reply.")


@pytest.mark.variation
def test_further_email_after_another_way_of_sending_asks_for_the_edition(office):
    path = f"/issues/{office.letter.id}/deliveries/new"
    office.client.post(path, data=office.open_form(path) | {"channel": "web_form"})
    supplement = office.issued.issue_supplement(3)
    assert list_problem_fields(office, LetterEmail(to=[TO]), again=True) == ["edition"]
    (email,) = office.send(PRESS, edition="public", again=True)
    assert email.is_further
    assert office.open_form(f"{office.path}?again=1")["to"] == ""
    assert not any(one.is_further for one in office.correspondence(issue_id=supplement.id).deliveries)


def test_unsealed_letter_cannot_be_sent(correspondence_rows):
    with pytest.raises(Conflict, match="not been sealed"):
        db.run(
            letter_email.send_letter,
            correspondence_rows.staff,
            issue_id=correspondence_rows.reserved_id,
            email=LetterEmail(to=[TO]),
            installation=None,
        )


@pytest.mark.variation
def test_email_to_test_inbox_is_not_a_delivery_and_rehearsal_subject_is_marked(office, tmp_path):
    configured = mailer.get_mailer()
    mailer.configure_mailer(
        replace(configured, backend=InboxMailer(tmp_path / "inbox"), apply_stored_settings=None)
    )
    settings = office.installation.settings
    without_server = replace(office.installation, settings=replace(settings, mail="inbox"))
    office.app.extensions["rensho-installation"] = without_server
    page = office.read(office.path)
    assert "would not reach the recipient" in page
    assert page.count(build_file_name(office.letter.editions[0].projection)) == 1
    office.send(installation=without_server)
    office.work()
    (delivery,) = office.correspondence().deliveries
    assert (delivery.state, delivery.dispatched_at, delivery.tracking) == ("test_inbox", None, None)
    assert office.correspondence().needs_sending
    with pytest.raises(Conflict, match="already been emailed"):
        office.send(installation=without_server)

    mailer.configure_mailer(configured)
    office.send(installation=replace(office.installation, settings=replace(settings, rehearsal=True)))
    office.work()
    assert office.received()[0]["Subject"].startswith("[REHEARSAL] ")


@pytest.mark.variation
def test_delivery_stays_queued_until_accepted_and_fails_without_its_file_or_message(office, monkeypatch):
    office.relay.replies[f"RCPT TO:<{TO}>"] = "451 4.7.1 greylisted"
    (delivery,) = office.send()
    office.work()
    assert office.states() == ["queued"]
    for path in (office.status, f"/deliveries/{delivery.id}"):
        assert re.search("Reason for delay.*greylisted", office.read(path))
    with pytest.raises(Conflict, match="records the outcome"):
        db.run(
            service.dispatch_delivery, office.staff, delivery_id=delivery.id, at=office.staff.at, tracking="1"
        )

    db.run(lambda session, _actor: outbox.delete_messages_to(session, [TO]), system_now())
    mailer.configure_mailer(replace(mailer.get_mailer(), files=None))
    office.send(CC, edition="addressee")
    office.work()
    assert office.states() == ["failed", "failed"]
    assert office.received(CC) == []


def test_pages_mention_editions_only_to_readers_of_two_that_differ(office):
    all_public = office.issued.issue_supplement(3)
    for issue, differ in ((office.letter, True), (all_public, False)):
        page = office.client.get(f"/issues/{issue.id}/deliveries/new").text
        assert issue.editions_differ is differ
        for phrase in ("Download public edition", "will publish what you file", "PDF, confidential"):
            assert (phrase in page) is differ
        for path in (
            f"/rounds/{issue.round_id}",
            f"/issues/{issue.id}",
            office.path.replace(office.letter.id, issue.id),
        ):
            assert ("Send it only to the recipient" in office.client.get(path).text) is differ
        assert ("edition" in office.client.get(f"/issues/{issue.id}").text) is differ
        names = {
            office.client.get(f"/issues/{issue.id}/{edition}/letter.pdf").headers["Content-Disposition"]
            for edition in ("addressee", "public")
        }
        assert len(names) == (2 if differ else 1)
    for number, issue in ((0, office.letter), (3, all_public)):  # A member cannot tell whether they differ.
        page = client_of(office.app, office.issued.member(number)).get(f"/issues/{issue.id}").text
        assert "/public/letter.pdf" in page
        assert "edition" not in page
        assert "公開版" not in page
    assert replace(all_public, editions=all_public.editions[:1]).editions_differ


@pytest.mark.variation
def test_manual_delivery_is_recorded_in_one_form_dated_now_with_optional_slip(office):
    path = f"/issues/{office.letter.id}/deliveries/new"
    form = office.open_form(path)
    for at in ("", "2099-01-01T10:00"):
        assert office.client.post(path, data={**form, "at": at}).status_code == 422
    assert office.client.post(path, data={**form, "channel": "by_hand"}).status_code == 303
    proof = {"channel": "post", "tracking": "12-34", "slip": (io.BytesIO(b"slip"), "slip.txt")}
    assert office.client.post(path, data={**form, **proof}).status_code == 303
    by_hand, by_post = office.correspondence().deliveries
    assert (by_hand.channel, by_hand.state, by_hand.slip) == ("by_hand", "dispatched", None)
    assert system_now().at - by_hand.dispatched_at < timedelta(minutes=3)
    assert (by_post.tracking, by_post.slip.name) == ("12-34", "slip.txt")


def test_api_sends_once_and_needs_send_scope_to_send_or_record_a_delivery(office):
    def call(scope, path, body=None):
        headers = {"Authorization": f"Bearer {secrets[scope]}"}
        url = f"/api/v1/issues/{office.letter.id}/{path}"
        return office.app.test_client().open(
            url, method="POST" if body else "GET", json=body, headers=headers
        )

    create = partial(
        db.run,
        tokens.create_token,
        replace(office.staff, at=system_now().at, proof=replace(office.staff.proof, at=system_now().at)),
        name="CRM",
        valid_for=timedelta(days=1),
    )
    send, read, write = Scope.deliveries_send, Scope.deliveries_read, Scope.deliveries_write
    secrets = {scope: create(scopes=[scope]).secret for scope in (send, read, write)}
    letter, manual = {"to": [TO], "cc": [CC]}, {"channel": "by_hand", "to_text": "Front desk"}
    assert [call(write, "send", letter).status_code, call(write, "sent", manual).status_code] == [403, 403]
    assert [call(send, "send", letter).status_code for _ in range(2)] == [200, 409]
    assert call(send, "sent", manual).status_code == 201
    listed = [
        (item["to_text"], item["state"], item["is_copy"]) for item in call(read, "deliveries").json["items"]
    ]
    assert listed == [(TO, "queued", False), (CC, "queued", True), ("Front desk", "dispatched", False)]
    assert call(send, "send", {"to": [TO], "again": True, "exhibits": [9]}).status_code == 422
    (repeated,) = call(send, "send", {"to": [TO], "again": True, "edition": "public"}).json["deliveries"]
    assert (repeated["to_text"], repeated["is_public_edition"]) == (TO, True)


@pytest.mark.variation
def test_public_edition_can_be_emailed_and_stays_the_default(office):
    path = f"{office.path}?edition=public"
    assert path in office.client.get(office.path).text
    assert "do not publish" in office.open_form()["note"]
    office.relay.replies[f"RCPT TO:<{CC}>"] = "550 5.7.1 blocked"
    office.send(CC)
    office.work()

    form = office.open_form(path) | {"to": TO}
    assert "do not publish" not in form["note"]
    assert "Nothing was sent" in office.client.post(office.path, data=form).text
    office.client.post(path, data=form)
    office.work()
    (attachment,) = office.received()[0].iter_attachments()
    (public,) = (edition for edition in office.letter.editions if edition.edition == "public")
    assert attachment.get_content() == office.installation.files.get(public.file_digest)
    assert "Public edition" in office.read(f"/deliveries/{office.correspondence().deliveries[-1].id}")
    assert "The public edition is attached" in office.read(office.path)
    supplement = office.issued.issue_supplement(3)
    assert "The public edition is attached" in office.read(f"/issues/{supplement.id}/send")


def test_entries_survive_switching_the_edition_until_the_letter_is_sent(office):
    public = f"{office.path}?edition=public"
    default = office.open_form(public)["note"].strip()
    form = office.open_form() | {"to": TO, "cc": CC, "subject": "Our filing"}
    form["note"] = f"As promised.\n\n{form['note'].strip()}"
    assert office.client.post(f"{office.path}?keep=1", data=form).status_code == 204
    switched = office.open_form(public)
    assert [switched[name] for name in ("to", "cc", "subject")] == [TO, CC, "Our filing"]
    assert switched["note"].strip() == f"As promised.\n\n{default}"
    office.client.post(f"{public}&keep=1", data=switched)
    assert office.open_form()["note"].strip() == form["note"]

    form["note"] = form["note"].replace("do not publish", "never name Otter or publish")
    office.client.post(f"{office.path}?keep=1", data=form)
    switched = office.open_form(public)
    assert switched["note"].strip() == form["note"]
    assert office.client.post(public, data=switched).status_code == 303
    assert office.open_form(public)["subject"] != "Our filing"
