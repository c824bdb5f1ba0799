"""Someone whose account was removed has left, and reads nothing more, whichever page removed it."""

import re
from dataclasses import replace
from datetime import UTC, datetime

import pytest

from portal import db
from portal.campaigns.participation import invite_members
from portal.core.permissions import Role
from portal.drafting.imports.reader import import_text
from portal.home.ical import build_deadline_calendar
from portal.members.invitations.contacts import list_contacts_to_invite
from portal.members.people import service as people
from portal.members.people.colleagues import list_colleagues
from portal.members.people.signers import find_company_signer
from portal.members.seats.service import end_seat
from portal.sending.drafts import create_letter
from portal.sending.signers import Signer
from portal.signoffs import emails
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.holders import list_held_cases
from portal.works.fields.work import WorkRow
from portal.works.lists.service import replace_rows
from portal.works.submissions.service import submit_list
from tests.support.actors import make_actor
from tests.support.audit import readers
from tests.support.audit.contents import extract_text, read_emails
from tests.support.factories import configure
from tests.support.queued_mail import list_mail
from tests.support.scenarios.office import ACME, LETTER
from tests.support.scenarios.replacement import KANA, RIN, Replacement
from tests.support.sessions import client_for


@pytest.fixture
def acme(app):
    company = Replacement(app)
    company.join()
    configure(assurance="standard")
    return company


def leave(acme, page):
    """Remove Kana's account, and ask for her to stay copied wherever the page allows it."""
    if page == "seat":
        db.run(people.choose_signer, acme.staff, member_id=acme.member_id, person=RIN, keep_copied=True)
        db.run(end_seat, acme.staff, seat_id=acme.user.seat_id)
    else:
        getattr(acme, f"open_{page}")()
        acme.submit(keep_copied="y", cases=[])


def list_held(acme):
    """Return whether Kana signs, for each case that she can open."""
    held = db.fetch(list_held_cases, acme.member_id, datetime.now(UTC))
    return [one.signs for one in held if one.person.email == KANA.email]


def copy_kana(acme):
    view = acme.send()
    target = {"round_id": view.id, "member_id": acme.member_id, "future_letters": False}
    db.run(requests.request_signature, acme.staff, **target, name=RIN.name, email=RIN.email, keep_copied=True)
    assert list_held(acme) == [False]


PAGES = ["make_signer", "change_signer", "seat"]
OTHER_PAGES = ["review", "add_company", "import_keeping_access", "import", "remove", "correct"]


@pytest.mark.parametrize(
    "page", [*PAGES, *(pytest.param(page, marks=pytest.mark.variation) for page in OTHER_PAGES)]
)
def test_removing_the_account_ends_every_copy(acme, page):
    copy_kana(acme)
    leave(acme, page)
    assert (acme.get_roles(), list_held(acme)) == (None, [])
    invitees = db.read(list_contacts_to_invite, acme.staff, member_ids=[acme.member_id])
    assert KANA.email not in [member.contact_email for member in invitees]
    assert not db.fetch(list_colleagues, [acme.member_id])


def test_contact_whose_account_is_removed_neither_signs_nor_gets_notices(acme):
    db.run(end_seat, acme.staff, seat_id=acme.user.seat_id)
    assert db.fetch(find_company_signer, acme.member_id) is None
    notice = {
        "template": "signoffs/voided",
        "event_key": "1",
        "context": {"signer": RIN.name, "reason": "None"},
    }
    db.run(emails.notify_company, acme.staff, round_=acme.send(RIN), member_id=acme.member_id, **notice)
    assert [mail.recipient for mail in list_mail("signoffs/voided")] == [RIN.email]


def test_account_that_awaits_removal_keeps_only_its_letter(acme):
    copy_kana(acme)
    held = acme.send()
    leave(acme, "make_signer")
    assert list_held(acme) == [True]
    invited = len(list_mail("campaigns/invited"))
    case = {"campaign_id": acme.office.letter.campaign_id, "member_ids": [acme.member_id]}
    db.run(invite_members, acme.staff, **case)
    assert len(list_mail("campaigns/invited")) == invited
    kana = make_actor(Role.signatory, member_id=acme.member_id, person_id=acme.user.person_id)
    assert db.read(build_deadline_calendar, kana).count("BEGIN:VEVENT") == 1
    assert "keep_copied" not in acme.client.get(f"/rounds/{held.id}/signers/{acme.member_id}").text


@pytest.mark.variation
@pytest.mark.parametrize("page", PAGES[:2])
def test_form_never_has_both_boxes_ticked(acme, page):
    getattr(acme, f"open_{page}")()
    for response in (acme.page, acme.post(keep_copied="y")):  # Without the step-up, the form is shown again.
        acme.fill(response)
        assert acme.form.xpath(".//input[@name='remove_seats'][@checked][@data-excludes='keep_copied']")
        assert not acme.form.inputs["keep_copied"].checked


def test_signer_whose_account_is_kept_can_stay_copied(acme):
    acme.open_change_signer()
    acme.submit(keep_copied="y", remove_seats=[])
    assert (acme.get_roles(), list_held(acme)) == ({Role.viewer}, [False])


def send_secret_letter(acme):
    """Send Rin a letter for which she lists a withheld title, and return the ids for its URLs."""
    text = import_text(LETTER.replace("Harbour fees", "Zephyr letter"), markdown=True)
    addressee = {"names": {"en": "Ministry"}}
    letter = db.run(create_letter, acme.staff, addressee=addressee, imported=text, collects_works=True)
    signer = Signer(ACME, RIN.name, RIN.email, member_id=acme.member_id)
    view = replace(acme.office, letter=letter).send([signer], appoint=(), copy_colleagues=True)
    rin = make_actor(Role.signatory, member_id=acme.member_id, person_id=acme.staff.person_id)
    target = {"campaign_id": view.campaign_id, "member_id": acme.member_id}
    db.run(replace_rows, rin, rows=[WorkRow("Zephyr withheld")], **target)
    submission = db.run(submit_list, rin, consent="withheld", **target)
    assert (
        "Zephyr withheld"
        in acme.client.get(f"/campaigns/{view.campaign_id}/works/members/{acme.member_id}").text
    )
    ids = {"letter_id": letter.id, "round_id": view.id, "revision_id": view.revision_id}
    return {**target, **ids, "submission_id": submission.id, "kind": "csv"}


@pytest.mark.integration
@pytest.mark.parametrize(
    ("page", "holds_letter"), [*((page, False) for page in PAGES), ("make_signer", True)]
)
def test_crawl_as_the_leaver_finds_no_secret(app, acme, page, holds_letter):
    if holds_letter:
        acme.send()
    leave(acme, page)
    starts = ["/", "/search?q=Zephy", *readers.build_urls(app, send_secret_letter(acme), plain=True)]
    readers.run_worker(app)
    mails = read_emails(app.extensions["rensho-settings"].outbox_dir)
    assert any("Zephyr" in mail.body for mail in mails if mail.to == RIN.email)
    own = [f"{mail.message['Subject']}\n{mail.body}" for mail in mails if mail.to == KANA.email]
    assert own
    assert not [text for text in own if "Zephyr" in text]
    links = re.findall(r"/sign/[\w-]{30,}", "\n".join(own))
    for url, response in readers.crawl(client_for(app, acme.user.person_id), [*links, *starts], full=True):
        assert "Zephyr" not in extract_text(response.data), url
