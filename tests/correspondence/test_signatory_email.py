"""Staff's message to the signatories. In the issued letter, companies 0 to 2 signed, and 1 is not public."""

from dataclasses import replace
from datetime import timedelta

import lxml.html
import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns.participation import end_participation
from portal.core.errors import Conflict, StaleDataError, UnconfirmedPassagesError, ValidationError
from portal.core.permissions import Role
from portal.correspondence.chronology import get_chronology
from portal.correspondence.escalation.service import start_follow_up_letter
from portal.correspondence.signatory_email import (
    STALE_MESSAGE,
    TEMPLATE,
    SignatoryMessage,
    preview_message,
    send_message,
)
from portal.document.document import Block, BlockKind
from portal.document.plain_text import append_to_body
from portal.drafting.imports.reader import import_text
from portal.letters import service as letters
from portal.members.registry.membership import set_has_left
from portal.notifications import mailer, outbox
from portal.notifications.content.rendering import render_email
from portal.notifications.models import Message, MessageState
from portal.sending.drafts import create_letter
from portal.signoffs.rounds.closing import cancel_round
from tests.support.app import client_of
from tests.support.queued_mail import list_mail
from tests.support.scenario import CONSENTS
from tests.support.scenarios.office import LETTER
from tests.support.sending.sign_on import Desk, send_to_mixed_signers
from tests.support.sending.staff_pages import FOUR, Unticking
from tests.support.signoffs.requests import EMAIL, open_vote, send_request

TEXTS = {"en": "We meet on Monday.", "ja": "月曜日に会合を開きます。"}


def send(staff, letter_id, texts=TEXTS, **options):
    arguments = {"letter_id": letter_id, "message": SignatoryMessage(texts, **options)}
    return db.run(
        send_message, staff, expected_version=db.read(preview_message, staff, **arguments).digest, **arguments
    )


def list_companies():
    return sorted({context["member"]["en"] for _, context in list_mail(TEMPLATE)})


def name(*numbers):
    return [f"Company {number}, Inc." for number in numbers]


def read_emails():
    query = sa.select(Message.recipient, Message.language, Message.context).filter_by(template=TEMPLATE)
    return {
        to: "\n".join(render_email(TEMPLATE, language, context, mailer.get_mailer()))
        for to, language, context in db.fetch(lambda session: session.execute(query).all())
    }


def test_only_current_signatories_are_emailed_and_no_email_shows_another_company(issued):
    scenario = issued.scenario
    scenario.withdraw(2)
    assert send(scenario.staff, scenario.letter_id, to_unanswered=True) == 2
    assert list_companies() == name(0, 1)
    for text in read_emails().values():
        assert sum(company in text for company in name(*range(6))) == 1
        assert "@" not in text.replace("office@fca.example", "")
    for actor, expected in ((scenario.staff, 1), (issued.member(0), 0)):
        case = db.read(get_chronology, actor, campaign_id=scenario.campaign_id, zone="UTC")
        assert sum(TEXTS["en"] in str(event.details) for event in case.events) == expected


def test_open_round_emails_signed_and_optionally_unanswered_companies(database, make_scenario):
    scenario = make_scenario(8)
    staff, ids = scenario.staff, scenario.member_ids
    scenario.open()
    for member in (0, 1, 2, 3):
        scenario.sign(member, consents={**CONSENTS, "listing": "withheld"})
    scenario.withdraw(1)
    db.run(set_has_left, staff, member_ids=[ids[2]], has_left=True)
    leaver = replace(scenario.signatories[ids[3]], roles=frozenset({Role.manager, Role.signatory}))
    db.run(end_participation, leaver, campaign_id=scenario.campaign_id, member_id=ids[3])
    scenario.sign(4, "decline", reason="No.")
    scenario.sign(5, "abstain")
    assert send(staff, scenario.letter_id) == 1
    assert list_companies() == name(0)
    assert send(staff, scenario.letter_id, to_unanswered=True) == 2
    assert list_companies() == name(0, 6, 7)
    with pytest.raises(Conflict):
        send(staff, scenario.letter_id, to_unanswered=True)
    assert send(replace(staff, at=staff.at + timedelta(days=1)), scenario.letter_id) == 1


@pytest.mark.variation
def test_message_keeps_its_line_breaks(issued):
    send(issued.scenario.staff, issued.scenario.letter_id, {"en": "Date: Monday\nPlace: Room 3"})
    assert {"> Date: Monday\n> Place: Room 3" in text for text in read_emails().values()} == {True}


def test_open_supplement_adds_its_signatories(issued):
    scenario = issued.scenario
    issued.start_supplement()
    scenario.open("1")
    scenario.sign(3, consents={**CONSENTS, "listing": "withheld"})
    assert send(scenario.staff, scenario.letter_id) == 4
    assert list_companies() == name(0, 1, 2, 3)


def test_withdrawn_supplement_adds_nobody(issued):
    issued.issue_supplement(3)
    issued.run(letters.withdraw_issue, issue_id=issued.issue_supplement(4).id, reason="Added in error.")
    send(issued.scenario.staff, issued.letter.letter_id)
    assert list_companies() == name(0, 1, 2, 3)


def test_each_letter_has_its_own_signatories_and_subject(app_and_letter):
    app, issued = app_and_letter
    scenario = issued.scenario
    day = scenario.staff.at.date()
    scenario.letter_id = issued.run(start_follow_up_letter, deadline=day + timedelta(days=60), today=day).id
    scenario.publish()
    scenario.open("1")
    scenario.sign(0, "decline", at=scenario.staff.at + timedelta(hours=1))
    scenario.sign(3, consents={**CONSENTS, "listing": "withheld"})
    assert issued.round.subject != scenario.round.subject
    staff = client_of(app, scenario.staff)
    for view, expected in ((issued.round, name(0, 1, 2)), (scenario.round, name(3))):
        status = lxml.html.fromstring(staff.get(f"/rounds/{view.id}").text)
        (path,) = status.xpath("//a[.='Email the signatories']/@href")
        assert path.endswith(view.letter_id)
        send(scenario.staff, view.letter_id)
        contexts = (context for _, context in list_mail(TEMPLATE) if context["title"] == view.subject)
        assert sorted({context["member"]["en"] for context in contexts}) == expected


def test_company_that_declined_an_earlier_round_is_waited_for(database, make_scenario):
    scenario = make_scenario(3)
    scenario.open()
    scenario.sign(0, "decline", reason="No.")
    db.run(cancel_round, scenario.staff, round_id=scenario.round.id, reason="Too early.")
    scenario.open()
    send(scenario.staff, scenario.letter_id, to_unanswered=True)
    assert list_companies() == name(0, 1, 2)


def test_nothing_is_sent_if_the_readers_changed_since_the_preview(issued):
    staff = issued.scenario.staff
    arguments = {"letter_id": issued.letter.letter_id, "message": SignatoryMessage(TEXTS)}
    seen = db.read(preview_message, staff, **arguments).digest
    issued.scenario.withdraw(2)
    with pytest.raises(StaleDataError):
        db.run(send_message, staff, expected_version=seen, **arguments)
    assert not list_mail(TEMPLATE)


@pytest.mark.parametrize("is_issued", [False, True])
def test_supporters_are_emailed_only_if_ticked(app, office, is_issued):
    letter = Unticking(app, office)
    desk = Desk(letter.office)
    desk.accept(desk.ask("Nova"))
    desk.issue(letter.app) if is_issued else desk.close()
    send(letter.staff, desk.round.letter_id)
    assert list_companies() == ["Acme, Inc."]
    assert send(letter.staff, desk.round.letter_id, to_supporters=True) == 1
    assert list_companies() == ["Acme, Inc.", "Nova"]


def test_copied_colleague_is_emailed_but_not_a_removed_or_disabled_signer(office):
    letter_id, message = send_to_mixed_signers(office).letter_id, SignatoryMessage(TEXTS, to_unanswered=True)
    assert db.read(preview_message, office.staff, letter_id=letter_id, message=message).unreachable
    send(office.staff, letter_id, to_unanswered=True)
    addresses = read_emails().keys()
    assert {"pat@copied.example", "omar@copied.example"} <= addresses
    assert addresses.isdisjoint(f"pat@{key}.example" for key in ("left", "revoked", "disabled", "supporter"))


@pytest.mark.variation
def test_replaced_signer_gets_none(database, make_scenario):
    scenario = make_scenario(3)
    open_vote(scenario)
    send_request(scenario, "former@company.example")
    send_request(scenario)
    send(scenario.staff, scenario.letter_id, to_unanswered=True)
    assert read_emails().keys() & {EMAIL, "former@company.example"} == {EMAIL}


@pytest.mark.variation
def test_company_that_is_no_longer_asked_gets_none(app, office):
    letter = Unticking(app, office)
    letter.circulate()
    letter.send(letter.save_signers({"Acme, Inc.": False}))
    assert send(letter.staff, letter.round.letter_id, to_unanswered=True) == 3
    assert "jane@acme.example" not in read_emails()


def test_withheld_name_stops_the_message_until_staff_keep_it(issued):
    staff, letter_id = issued.scenario.staff, issued.scenario.letter_id
    texts = {"en": "We meet.", "ja": "Company 1, Inc. が主催します。"}
    with pytest.raises(UnconfirmedPassagesError) as caught:
        send(replace(staff, is_interactive=True), letter_id, texts)
    assert not list_mail(TEMPLATE)
    kept = frozenset(problem.digest for problem in caught.value.problems)
    assert send(replace(staff, is_interactive=True, kept_passages=kept), letter_id, texts) == 3


def test_withheld_name_quoted_from_an_unissued_letter_stops_only_a_message_to_supporters(scenario):
    sentence = "Company 1, Inc. first reported these copies to the association in May."
    block = Block("", BlockKind.paragraph, sentence)
    scenario.publish(change=lambda code, text: append_to_body(text, block, code))
    scenario.open()
    scenario.sign(1, consents={**CONSENTS, "naming": "unnamed", "listing": "withheld"})
    staff = replace(scenario.staff, is_interactive=True)
    with pytest.raises(UnconfirmedPassagesError):
        send(staff, scenario.letter_id, {"en": sentence}, to_supporters=True)
    assert send(staff, scenario.letter_id, {"en": sentence}) == 1


@pytest.mark.variation
def test_addresses_expire_with_the_outbox_and_the_record_has_none(issued):
    staff, letter_id = issued.scenario.staff, issued.scenario.letter_id
    with pytest.raises(ValidationError):
        send(staff, letter_id, {"en": " "})
    send(staff, letter_id)
    with db.transaction() as session:
        session.execute(sa.update(Message).values(state=MessageState.sent, secret=None))
        outbox.purge_expired_messages(session, before=staff.at + timedelta(days=1))
    assert not list_mail(TEMPLATE)
    events = db.read(get_chronology, staff, campaign_id=issued.scenario.campaign_id, zone="UTC").events
    ((count, text),) = (event.details for event in events if event.kind == "note")
    readers, *texts = text.split("\n\n")
    assert (count.render("en"), texts) == ("Message sent to 3 companies.", list(TEXTS.values()))
    assert readers.endswith(f"“{issued.round.subject['en']}”: {'; '.join(name(0, 1, 2))}")


@pytest.mark.parametrize("is_statement", [False, pytest.param(True, marks=pytest.mark.variation)])
def test_page_previews_sends_once_in_each_language_and_records(app, office, is_statement):
    letter = Unticking(app, office)
    office, client = letter.office, letter.client
    if is_statement:
        imported = import_text(LETTER, markdown=True)
        office.letter = db.run(create_letter, office.staff, addressee={"names": {}}, imported=imported)
    status = lxml.html.fromstring(client.get(f"/rounds/{office.send(FOUR).id}").text)
    (path,) = status.xpath("//a[.='Email the signatories']/@href")
    data = {"message_en": TEXTS["en"], "message_ja": TEXTS["ja"], "to_unanswered": "y"}
    data["csrf_token"] = status.xpath("//input[@name='csrf_token']/@value")[0]
    preview = client.post(path, data=data).text
    assert all(text in preview for text in ("will go to 4 companies", "Kind regards", "山田 太郎 様"))
    assert all(text in preview for text in ("Elm Books", "eli@elm.example"))
    (data["send"],) = lxml.html.fromstring(preview).xpath("//button[@name='send']/@value")
    edited = client.post(path, data=data | {"message_en": "Edited since the preview."}).text
    assert STALE_MESSAGE.render("en") in edited
    assert not list_mail(TEMPLATE)
    assert client.post(path, data=data).status_code == 303
    assert "Nothing was sent" in client.post(path, data=data).text
    emails = read_emails()
    assert len(list_mail(TEMPLATE)) == 4
    for address, language in (("jane@acme.example", "en"), ("yamada@aozora.example", "ja")):
        assert [key for key, text in TEXTS.items() if text in emails[address]] == [language]
    (tab,) = lxml.html.fromstring(client.get(path).text).xpath("//a[.='Correspondence']/@href")
    assert TEXTS["en"] in client.get(tab).text
