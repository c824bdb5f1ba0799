"""Staff's own PDF exhibits can go with the edition that prints them."""

import email
import io
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from email import policy
from functools import partial

import lxml.html
import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns.models import Campaign, HiddenText
from portal.core.actor import system_actor
from portal.core.digest import hash_token
from portal.core.errors import ValidationError
from portal.correspondence import email_draft, email_outcomes, letter_email, service
from portal.correspondence.dto import build_delivery_view
from portal.correspondence.edition_files import list_edition_files
from portal.correspondence.escalation import case_file
from portal.correspondence.letter_email import LetterEmail
from portal.correspondence.models import Delivery
from portal.evidence import forms as evidence_forms
from portal.evidence import offers
from portal.evidence import service as evidence
from portal.evidence.enclosures import EnclosedPdf
from portal.letters import service as letters
from portal.letters.record.schema import EditionKind
from portal.letters.supplements import withdraw_name
from portal.notifications.delivery import deliver_due
from portal.notifications.models import Message
from portal.ops.settings import store
from tests.support.app import client_of, create_test_app
from tests.support.client import read_form
from tests.support.letters.finished_pdf import read_pages
from tests.support.letters.issued import IssuedLetterFixture
from tests.support.microsoft import use_microsoft
from tests.support.scenario import CONSENTS
from tests.support.scenario_snapshots import run_or_restore

TO, CC = "legal@recipient.example", "counsel@firm.example"
FILES = {
    "Survey": b"%PDF-1.4 survey",
    "Figures": b"%PDF-1.4 figures for the recipient only",
    "Catalogue": b"%PDF-1.4 a long catalogue".ljust(7_000_001),
    "Output": b"%PDF-1.4 a member's evidence",
}
TEXTS = {"Survey": "Company 2 replied first."}


def issue_with_exhibits(scenario, installation):
    """Issue a letter whose recipient edition prints every one of `FILES`."""
    without_lists = sa.update(Campaign).values(collects_works=False)
    db.run(lambda session, _actor: session.execute(without_lists), scenario.staff)
    scenario.submissions.clear()
    for title, data in FILES.items():
        file = {"data": data, "file_name": f"{title}.PDF", "files": installation.files}
        details = {"campaign_id": scenario.campaign_id, "captured_at": scenario.staff.at, **file}
        if title == "Output":
            owner = scenario.signatories[scenario.member_ids[0]]
            unnamed = scenario.signatories[scenario.member_ids[1]]
            db.run(
                offers.offer_evidence, unnamed, work="Walnut Canary", **details | {"data": b"%PDF-1.4 unused"}
            )
            offer_id = db.run(offers.offer_evidence, owner, work="Glass Harbour", **details)
            db.run(
                offers.accept_offer,
                scenario.staff,
                offer_id=offer_id,
                files=installation.files,
                title={"en": title},
            )
        else:
            db.run(
                evidence.add_exhibit,
                scenario.staff,
                title={"en": title},
                addressee_only=title == "Figures",
                enclosure=EnclosedPdf(data, TEXTS.get(title)) if title != "Catalogue" else None,
                **details,
            )
    return IssuedLetterFixture(scenario, installation)


class Office:
    """An application with that letter, an SMTP server and an empty outbox."""

    def __init__(self, app, issued, relay):
        self.issued, self.relay, self.staff = issued, relay, issued.scenario.staff
        self.client, self.path = client_of(app, self.staff), f"/issues/{issued.letter.id}"
        self.exhibits = {
            one.title["en"]: one for one in db.fetch(evidence.load_exhibits, issued.letter.campaign_id)
        }
        self.execute(sa.delete(Message))

    def execute(self, statement):
        db.run(lambda session, _actor: session.execute(statement), self.staff)

    def open(self, path):
        return lxml.html.fromstring(self.client.get(self.path + path).text)

    def send(self, *titles, edition=EditionKind.addressee):
        message = LetterEmail(
            to=[TO], edition=edition, exhibits=[self.exhibits[title].number for title in titles]
        )
        return self.issued.run(letter_email.send_letter, email=message, installation=self.issued.installation)

    def list_titles(self, letter=None):
        letter = letter or self.issued.letter
        return [
            [
                title
                for file in db.fetch(list_edition_files, letter, view)
                if (title := file.exhibit.title["en"]) in FILES
            ]
            for view in letter.editions
        ]

    def deliver(self):
        for seconds in (0, 30):  # Requests to Graph are spaced out.
            system = system_actor(datetime.now(UTC) + timedelta(seconds=seconds))
            while deliver_due(system.at) + db.run(email_outcomes.record_outcomes, system):
                pass

    def read_attachments(self, address):
        (content,) = (content for recipient, content in self.relay.messages if recipient == address)
        message = email.message_from_bytes(content, policy=policy.default)
        return [(part.get_filename(), part.get_content()) for part in message.iter_attachments()]


@pytest.fixture
def transport():
    return "smtp"


@pytest.fixture
def office(tmp_path, database, make_scenario, transport, relay):
    smtp = {"mail": relay.url, "mail_from": "portal@alliance.example"} if transport == "smtp" else {}
    app = create_test_app(tmp_path, **smtp)
    issued = run_or_restore(
        issue_with_exhibits, make_scenario(5, officers=1), app.extensions["rensho-installation"]
    )
    return Office(app, issued, relay)


@pytest.mark.parametrize("transport", ["smtp", pytest.param("graph", marks=pytest.mark.variation)])
@pytest.mark.parametrize(
    ("edition", "titles"), [("addressee", ["Survey", "Figures"]), ("public", ["Survey"])]
)
def test_each_reader_gets_exactly_the_files_of_its_edition(office, monkeypatch, transport, edition, titles):
    with use_microsoft(monkeypatch) as microsoft:
        if transport == "graph":
            values, secrets = microsoft.connected_settings(), office.issued.installation.settings.secrets
            db.run(
                lambda session, _actor: store.write_section(session, store.Section.mail, values, secrets),
                office.staff,
            )
        page = office.open(f"/send?edition={edition}")
        (form,) = page.xpath("//main//form")
        ticked = [int(value) for name, value in form.form_values() if name == "exhibits"]
        assert ticked == [office.exhibits[title].number for title in titles]
        assert f"Exhibit {office.exhibits['Catalogue'].number} is too large" in page.text_content()
        ticks = form.xpath(".//input[@name='exhibits']/@value")
        data = {**read_form(form), "to": TO, "cc": CC, "exhibits": ticks}
        assert office.client.post(f"{office.path}/send?edition={edition}", data=data).status_code == 303
        office.deliver()
    views = {view.edition: view for view in office.issued.letter.editions}
    for address, kind, attached in ((CC, "public", ["Survey"]), (TO, edition, titles)):
        if transport == "graph":
            (mail,) = microsoft.mail_to(address)
            assert (mail.to, mail.cc) == ([address], [])
            received = [(file.name, file.content) for file in mail.attachments]
        else:
            received = office.read_attachments(address)
        letter = office.issued.installation.files.get(views[kind].file_digest)
        assert [content for _name, content in received] == [letter, *map(FILES.get, attached)]
    names = [name for name, _content in received[1:]]
    assert [name.endswith("Survey.pdf") for name in names] == [True, False][: len(titles)]
    if transport != "graph":
        message = email.message_from_bytes(office.relay.messages[0][1], policy=policy.default)
        assert "\r\n".join(["Exhibits attached:", *names]) in message.get_body(["plain"]).get_content()
    deliveries = office.issued.run(service.get_issue_correspondence, today=office.staff.at.date()).deliveries
    assert [len(one.exhibit_files) for one in deliveries] == [len(titles), 1]
    assert [file.name for file in deliveries[0].exhibit_files] == names
    assert names[0] in office.client.get(f"/deliveries/{deliveries[0].id}").text


def test_exhibit_goes_to_several_addresses_in_each_field(office):
    message = LetterEmail(
        to=[TO, "board@recipient.example"],
        cc=[CC, "clerk@firm.example"],
        exhibits=[office.exhibits["Survey"].number],
    )
    deliveries = office.issued.run(
        letter_email.send_letter, email=message, installation=office.issued.installation
    )
    assert [len(one.exhibit_files) for one in deliveries] == [1] * 4


def test_enclosure_is_attached_by_default_and_never_left_out_silently(office, monkeypatch):
    def send():
        message = LetterEmail(to=[TO], cc=[CC])
        return office.issued.run(
            letter_email.send_letter, email=message, installation=office.issued.installation
        )

    with monkeypatch.context() as patch:
        limit = office.issued.letter.editions[0].size + 1
        patch.setattr(email_draft, "get_attachment_limit", lambda **_transport: limit)
        with pytest.raises(ValidationError) as error:
            send()
    assert error.value.problems[0].where == "exhibits"
    digests = [[file.digest for file in delivery.exhibit_files] for delivery in send()]
    survey, figures = (office.exhibits[title].sha256 for title in ("Survey", "Figures"))
    assert digests == [[survey, figures], [survey]]


@pytest.mark.variation
def test_recipient_only_enclosure_is_ticked_after_a_change_of_edition(office):
    def list_ticks(edition, drawn_for):
        (form,) = office.open(f"/send?edition={drawn_for}").xpath("//main//form")
        data = {name: value.replace("\n", "\r\n") for name, value in form.form_values() if name != "exhibits"}
        office.client.post(f"{office.path}/send?keep=1&edition={drawn_for}", data=data)
        return office.open(f"/send?edition={edition}").xpath("//input[@name='exhibits'][@checked]/@value")

    assert list_ticks("addressee", drawn_for="public") == [str(office.exhibits["Figures"].number)]
    assert list_ticks("addressee", drawn_for="addressee") == []


def test_exhibit_that_the_edition_cannot_enclose_is_rejected(office, monkeypatch):
    for title, edition, cause in (
        ("Output", "addressee", "this edition prints in full"),
        ("Catalogue", "addressee", "KB of exhibits fit"),
        ("Figures", "public", "this edition prints in full"),
    ):
        with pytest.raises(ValidationError) as error:
            office.send(title, edition=EditionKind(edition))
        assert cause in str(error.value.problems[0].message)
    limit = office.issued.letter.editions[0].size + len(FILES["Figures"])
    monkeypatch.setattr(email_draft, "get_attachment_limit", lambda **_transport: limit)
    with pytest.raises(ValidationError) as error:
        office.send("Survey", "Figures")
    assert "Select fewer" in str(error.value.problems[0].message)
    assert office.send()[0].exhibit_files == ()


def add_enclosure(office, text, title="Addendum", **details):
    data = b"%PDF-1.4 added after issue"
    return db.run(
        evidence.add_exhibit,
        office.staff,
        campaign_id=office.issued.letter.campaign_id,
        title={"en": title},
        captured_at=None,
        data=data,
        file_name="addendum.pdf",
        files=office.issued.installation.files,
        enclosure=EnclosedPdf(data, text),
        **details,
    )


def test_further_email_ticks_forgotten_enclosure_and_offers_one_added_after_issue(office, monkeypatch):
    later = add_enclosure(office, "More figures.")
    assert str(later.number) not in office.open("/send").xpath("//input[@name='exhibits']/@value")
    office.send("Survey")
    (form,) = office.open("/send?again=1").xpath("//main//form")
    ticked = form.xpath(".//input[@name='exhibits'][@checked]/@value")
    assert ticked == [str(office.exhibits["Figures"].number)]
    data = {**read_form(form), "exhibits": [*ticked, later.number]}
    assert office.client.post(f"{office.path}/send?again=1", data=data).status_code == 303
    db.run(evidence.remove_exhibit, office.staff, exhibit_id=later.id)
    monkeypatch.setattr(case_file.bundle_tasks, "collect_bundle_files", lambda *_args, **_kwargs: [{}])
    bundle = db.read(
        case_file._collect_files,
        office.staff,
        campaign_id=office.issued.letter.campaign_id,
        installation=office.issued.installation,
    )
    enclosed = [fetch() for path, fetch in bundle.items() if "/further-enclosures/" in path]
    assert enclosed == [FILES["Figures"], b"%PDF-1.4 added after issue"]


@pytest.mark.variation
def test_further_email_explains_later_exhibit_that_is_not_an_enclosed_pdf(office):
    office.send()
    later = db.run(
        evidence.add_exhibit,
        office.staff,
        campaign_id=office.issued.letter.campaign_id,
        title={"en": "Totals"},
        captured_at=office.staff.at,
        data=b"year,total",
        file_name="totals.csv",
        files=office.issued.installation.files,
    )
    text = office.open("/send?again=1").text_content()
    assert f"Exhibit {later.number} cannot be attached" in text
    assert text.count("cannot be attached") == 1


def is_offered(office, exhibit, edition):
    """Return whether Write again offers the exhibit unticked. Otherwise the page must say why not."""
    page = office.open(f"/send?again=1&edition={edition}")
    boxes = page.xpath(f"//input[@name='exhibits'][@value='{exhibit.number}'][not(@checked)]")
    assert (f"Exhibit {exhibit.number} is not offered" in page.text_content()) != bool(boxes)
    return bool(boxes)


def test_hidden_later_enclosure_goes_only_with_an_edition_that_shows_its_names(office):
    later = add_enclosure(office, "Company 1 has signed.")
    office.send()
    assert is_offered(office, later, "addressee")
    assert not is_offered(office, later, "public")
    (form,) = office.open("/send?again=1").xpath("//main//form")
    data = {**read_form(form), "cc": CC, "exhibits": [later.number]}
    assert office.client.post(f"{office.path}/send?again=1&edition=public", data=data).status_code != 303
    assert office.client.post(f"{office.path}/send?again=1", data=data).status_code == 303
    deliveries = office.issued.run(service.get_issue_correspondence, today=office.staff.at.date()).deliveries
    sent = {one.to_text: [file.digest for file in one.exhibit_files] for one in deliveries if one.is_further}
    assert sent == {TO: [later.sha256], CC: []}


@pytest.mark.parametrize(
    ("field", "secret"),
    [
        ("exhibits", "So has Company 4."),
        ("note", "So has Company 4."),
        pytest.param("subject", "So has Company 4.", marks=pytest.mark.variation),
    ],
)
def test_what_the_recipient_lacks_is_found_in_its_email(office, field, secret):
    office.issued.issue_supplement(4)
    office.send()
    value = add_enclosure(office, secret).number if field == "exhibits" else secret
    (form,) = office.open("/send?again=1").xpath("//main//form")
    asked = office.client.post(f"{office.path}/send?again=1", data=read_form(form) | {field: value})
    assert (asked.status_code, "keep_passages" in asked.text) == (422, True)


@pytest.mark.variation
def test_shared_later_enclosure_asks_before_it_goes_with_the_public_edition(office):
    later = add_enclosure(office, "Company 1 has signed.")
    office.send()
    office.execute(sa.delete(HiddenText))
    (form,) = office.open("/send?again=1&edition=public").xpath("//main//form")
    data = {**read_form(form), "exhibits": [later.number]}
    asked = office.client.post(f"{office.path}/send?again=1&edition=public", data=data)
    assert (asked.status_code, "has signed." in asked.text) == (422, True)


def test_recipient_only_enclosure_needs_confirmation_for_a_new_address(issued_by_link):
    issued, installation = issued_by_link, issued_by_link.app.extensions["rensho-installation"]
    data = b"%PDF-1.4 added after issue"
    later = db.run(
        evidence.add_exhibit,
        issued.scenario.staff,
        campaign_id=issued.issue.campaign_id,
        title={"en": "Figures"},
        captured_at=None,
        data=data,
        file_name="figures.pdf",
        files=installation.files,
        addressee_only=True,
        enclosure=EnclosedPdf(data),
    )
    send = partial(issued.run, letter_email.send_letter, installation=installation)
    send(email=LetterEmail(to=[TO]))
    unconfirmed = LetterEmail(to=[CC], new_readers=[])
    with pytest.raises(ValidationError) as caught:
        send(email=replace(unconfirmed, exhibits=[later.number]), again=True)
    assert [problem.where for problem in caught.value.problems] == ["new_readers"]
    with pytest.raises(ValidationError) as caught:
        send(email=replace(unconfirmed, exhibits=[later.number], edition=EditionKind.public), again=True)
    assert [problem.where for problem in caught.value.problems] == ["exhibits"]
    assert send(email=unconfirmed, again=True)
    assert list_new_readers(issued, [later.number]) == [TO, CC]
    send(email=LetterEmail(to=[TO], new_readers=[TO], exhibits=[later.number]), again=True)
    assert list_new_readers(issued, [later.number]) == [CC]
    db.run(evidence.edit_exhibit, issued.scenario.staff, exhibit_id=later.id, addressee_only=False)
    send(email=replace(unconfirmed, exhibits=[later.number]), again=True)
    db.run(evidence.edit_exhibit, issued.scenario.staff, exhibit_id=later.id, addressee_only=True)
    assert list_new_readers(issued, [later.number]) == [CC]


def list_new_readers(issued, exhibits=(), issue=None):
    draft = db.read(
        email_draft.build_draft,
        issued.scenario.staff,
        issue_id=(issue or issued.issue).id,
        installation=issued.app.extensions["rensho-installation"],
    )
    return draft.list_new_readers([TO, CC], exhibits)


def test_recipient_edition_with_nothing_confidential_does_not_vouch_for_an_address(issued_by_link):
    issued, installation = issued_by_link, issued_by_link.app.extensions["rensho-installation"]
    scenario = issued.scenario
    issued.run(letter_email.send_letter, installation=installation, email=LetterEmail(to=[TO, CC]))
    db.run(withdraw_name, scenario.signatories[scenario.member_ids[0]], issue_id=issued.issue.id)
    assert list_new_readers(issued) == []  # Both have this file already.
    issued.send_supplement()
    scenario.sign(2, consents={**CONSENTS, "naming": "addressee", "listing": "withheld"})
    scenario.close()
    supplement = scenario.issue(installation, accept_overdue=True)
    assert list_new_readers(issued) == list_new_readers(issued, issue=supplement) == [TO, CC]
    send = partial(db.run, letter_email.send_letter, scenario.staff, installation=installation)
    with pytest.raises(ValidationError) as caught:
        send(issue_id=supplement.id, email=LetterEmail())
    assert [problem.where for problem in caught.value.problems] == ["edition"]
    send(issue_id=issued.issue.id, email=LetterEmail(to=[TO], new_readers=[TO]), again=True)
    assert list_new_readers(issued) == [CC]


def test_note_with_a_recipient_only_name_asks_unless_the_address_is_confirmed(issued_by_link):
    issued, installation = issued_by_link, issued_by_link.app.extensions["rensho-installation"]
    send = partial(issued.run, letter_email.send_letter, installation=installation)
    send(email=LetterEmail(to=[TO, CC]))
    issued.send_supplement()
    issued.scenario.sign(2, consents={**CONSENTS, "naming": "addressee", "listing": "withheld"})
    note = "Company 2 has signed too."
    with pytest.raises(ValidationError) as caught:
        send(email=LetterEmail(note=note), again=True)
    assert [problem.where for problem in caught.value.problems] == ["note"]
    issued.scenario.close()
    issued.scenario.issue(installation, accept_overdue=True)
    send(email=LetterEmail(to=[TO], note=note, new_readers=[TO]), again=True)
    send(email=LetterEmail(to=[TO], note=note), again=True)


def test_removed_name_needs_confirmation_for_a_new_address(issued_by_link):
    issued, installation = issued_by_link, issued_by_link.app.extensions["rensho-installation"]
    send = partial(issued.run, letter_email.send_letter, installation=installation)
    send(email=LetterEmail(to=[TO]))
    signer = issued.scenario.signatories[issued.scenario.member_ids[0]]
    db.run(withdraw_name, signer, issue_id=issued.issue.id)
    with pytest.raises(ValidationError) as caught:
        send(email=LetterEmail(to=[CC], new_readers=[]), again=True)
    assert [problem.where for problem in caught.value.problems] == ["new_readers"]


def test_follow_up_attaches_its_own_recipient_only_exhibit(office):
    own = add_enclosure(office, "Company 1 has signed.", addressee_only=True)
    follow_up = office.issued.issue_follow_up()
    office.path = f"/issues/{follow_up.id}"
    page = office.open("/send")
    assert "later removed or withheld" not in page.text_content()
    assert str(own.number) in page.xpath("//input[@name='exhibits'][@checked]/@value")
    to, cc = office.issued.run(
        letter_email.send_letter,
        issue_id=follow_up.id,
        email=LetterEmail(to=[TO], cc=[CC], exhibits=[own.number]),
        installation=office.issued.installation,
    )
    assert ([file.digest for file in to.exhibit_files], cc.exhibit_files) == ([own.sha256], ())


@pytest.mark.parametrize("entries", [{"to": TO, "cc": CC}, {"to": CC}], ids=["copy", "public-edition"])
def test_printed_enclosure_is_searched_when_it_goes_with_the_public_edition(office, entries):
    office.issued.run(withdraw_name, office.issued.member(2))
    path = f"{office.path}/send" + ("" if "cc" in entries else "?edition=public")
    (form,) = lxml.html.fromstring(office.client.get(path).text).xpath("//main//form")
    data = read_form(form) | entries | {"accept_withheld": "y", "exhibits": office.exhibits["Survey"].number}
    asked = office.client.post(path, data=data)
    assert (asked.status_code, "replied first" in asked.text) == (422, True)
    with pytest.raises(ValidationError) as caught:
        office.issued.run(
            letter_email.send_letter,
            email=LetterEmail(to=[TO], cc=[CC]),
            installation=office.issued.installation,
        )
    assert [problem.where for problem in caught.value.problems] == ["exhibits"]
    (question,) = lxml.html.fromstring(asked.text).xpath("//main//form")
    keep = {"keep_passages": question.xpath(".//button[@name='keep_passages']/@value")}
    assert office.client.post(question.action, data=read_form(question) | keep).status_code == 303


@pytest.mark.variation
def test_printed_enclosure_is_not_searched_again_for_the_recipient(office):
    office.issued.run(withdraw_name, office.issued.member(2))
    assert len(office.send("Survey", "Figures")[0].exhibit_files) == 2


def test_copy_gets_no_later_enclosure(office):
    later = add_enclosure(office, "More figures.")
    office.send()
    send = partial(
        office.issued.run, letter_email.send_letter, installation=office.issued.installation, again=True
    )
    with pytest.raises(ValidationError):
        send(email=LetterEmail(to=[], cc=[CC], exhibits=[later.number]))
    sent = send(email=LetterEmail(to=[TO], cc=[CC], exhibits=[later.number]))
    assert [len(one.exhibit_files) for one in sent] == [1, 0]


def test_pdf_added_from_write_again_is_recipient_only_and_returns_to_the_email(office, monkeypatch):
    monkeypatch.setattr(
        evidence_forms, "prepare_enclosure", lambda data, **_details: EnclosedPdf(data, "Sums")
    )
    office.send()
    page = office.open("/send?again=1")
    data = read_form(page.xpath("//main//form")[0]) | {"note": "One more."}
    office.client.post(f"{office.path}/send?again=1&keep=1", data=data)
    (path,) = page.xpath("//a[contains(@href, '/exhibits/new')]/@href")
    (form,) = lxml.html.fromstring(office.client.get(path).text).xpath("//main//form")
    upload = {"title_en": "Sums", "file": (io.BytesIO(b"%PDF-1.4 sums"), "sums.pdf")}
    back = office.client.post(path, data=read_form(form) | upload, follow_redirects=True)
    added = db.fetch(evidence.load_exhibits, office.issued.letter.campaign_id)[-1]
    (form,) = lxml.html.fromstring(back.text).xpath("//main//form")
    assert (added.addressee_only, form.fields["note"].strip()) == (True, "One more.")
    assert str(added.number) in form.xpath(".//input[@name='exhibits'][@checked]/@value")


def test_enclosure_removed_after_issue_is_named_and_left_out_of_the_copy(office):
    survey = office.exhibits["Survey"]
    db.run(evidence.remove_exhibit, office.staff, exhibit_id=survey.id)
    assert f"The sealed letter lists Exhibit {survey.number}," in office.open("/send").text_content()
    message = LetterEmail(to=[TO], cc=[CC])
    office.issued.run(letter_email.send_letter, email=message, installation=office.issued.installation)
    office.deliver()
    ((_name, pdf),) = office.read_attachments(CC)
    assert "Survey" not in "".join(read_pages(pdf))


@pytest.mark.variation
def test_late_signer_does_not_get_the_sealed_letter_once_its_exhibit_is_withheld(office):
    issued = office.issued
    issued.issue_supplement(3)
    assert issued.run(letters.may_read_edition, issued.member(3), name="public")
    db.run(evidence.edit_exhibit, office.staff, exhibit_id=office.exhibits["Survey"].id, addressee_only=True)
    assert not issued.run(letters.may_read_edition, issued.member(3), name="public")


def test_edition_files_are_those_printed_whole_and_not_narrowed_since(office):
    letter = office.issued.letter
    assert office.list_titles() == [["Survey", "Figures", "Catalogue"], ["Survey", "Catalogue"]]
    view = letter.editions[0]
    blanked = [{**exhibit, "title": {"en": "(Title not shown)"}} for exhibit in view.projection["exhibits"]]
    partial = replace(view, projection={**view.projection, "exhibits": blanked})
    assert office.list_titles(replace(letter, editions=(partial,))) == [[]]
    db.run(evidence.edit_exhibit, office.staff, exhibit_id=office.exhibits["Survey"].id, addressee_only=True)
    db.run(evidence.remove_exhibit, office.staff, exhibit_id=office.exhibits["Catalogue"].id)
    office.execute(
        sa.insert(HiddenText).values(campaign_id=letter.campaign_id, key_hash=hash_token("Figures"))
    )
    assert office.list_titles() == [["Survey", "Figures"], []]
    office.execute(
        sa.insert(HiddenText).values(campaign_id=letter.campaign_id, key_hash=hash_token("Survey"))
    )
    assert office.list_titles() == [["Figures"], []]


@pytest.mark.both_databases
def test_members_are_not_told_which_exhibits_were_attached(office):
    (delivery,) = office.send("Figures")
    view = db.fetch(
        lambda session: build_delivery_view(office.issued.member(0), session.get_one(Delivery, delivery.id))
    )
    assert (len(delivery.exhibit_files), view.exhibit_files) == (1, ())


@pytest.mark.variation
def test_ticks_survive_a_reload_and_a_failed_delivery(office):
    def list_ticks():
        return office.open("/send").xpath("//input[@name='exhibits'][@checked]/@value")

    numbers = [str(office.exhibits[title].number) for title in ("Survey", "Figures")]
    (form,) = office.open("/send").xpath("//main//form")
    office.client.post(f"{office.path}/send?keep=1", data={**read_form(form), "exhibits": numbers})
    assert list_ticks() == numbers
    office.send("Survey")
    office.execute(sa.update(Delivery).values(state="failed", failed_at=office.staff.at + timedelta(hours=1)))
    assert list_ticks() == numbers[:1]


@pytest.mark.variation
def test_page_for_another_way_of_sending_links_to_the_files(office):
    items = office.open("/deliveries/new").xpath("//main//li[a[contains(., '.PDF')]]")
    assert ["Not for the public edition" in item.text_content() for item in items] == [False, True, False]
    assert office.client.get(items[0].xpath("a/@href")[0]).data == FILES["Survey"]
