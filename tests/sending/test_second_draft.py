"""What companies and staff are shown when a letter is sent again, and when staff reply."""

import io

import pytest
import sqlalchemy as sa

from portal import db
from portal.campaigns import service as campaigns
from portal.drafting import service as drafting
from portal.drafting import working_copy
from portal.drafting.discussion import comments
from portal.drafting.visibility import Audience
from tests.support.app import client_of
from tests.support.client import Page, submit
from tests.support.drafting.word_editor import WordSimulator
from tests.support.factories import configure
from tests.support.queued_mail import read_mail
from tests.support.rows import execute
from tests.support.scenarios.office import JANE, YAMADA, circulate
from tests.support.sending.link_visitor import LinkVisitor

ONLY_ACME = f"ACME, Jane Smith, {JANE}"


def list_insertions(visitor):
    return [text.strip() for text in visitor.html.xpath("//*[@id='changes']//ins/text()")]


def test_company_sees_changes_since_the_last_draft_that_it_was_sent(app, office):
    circulate(office, ONLY_ACME)
    office.edit("keep", "leave")
    circulate(office)
    assert list_insertions(LinkVisitor(app)) == ["leave"]
    assert "(revised draft)" in read_mail(JANE)[-1]
    assert "keep" not in LinkVisitor(app, YAMADA).text
    office.edit("Please", "Kindly")
    circulate(office, ONLY_ACME)
    office.edit("they are", "they were")
    circulate(office)
    assert list_insertions(LinkVisitor(app).start_session()) == ["were"]
    assert list_insertions(LinkVisitor(app, YAMADA)) == ["Kindly", "were"]
    office.send()
    assert list_insertions(LinkVisitor(app)) == []


def readdress(office, /, **changes):
    view = db.fetch(campaigns.load_campaign, office.letter.campaign_id)
    values = {key: getattr(view, key) for key in ("title", "summary", "order_rule")}
    values["addressee"] = {**view.addressee, **changes}
    db.run(campaigns.update_campaign, office.staff, campaign_id=view.id, **values)


def test_company_is_told_that_the_recipient_changed_since_its_draft(app, office):
    notice = "since your company was sent a draft. Earlier draft Ministry Now The Daily Courier"
    circulate(office, ONLY_ACME)
    readdress(office, names={"en": "The Daily Courier"})
    assert notice in LinkVisitor(app).text
    office.send()
    assert notice in LinkVisitor(app).text
    assert "Ministry" not in LinkVisitor(app, YAMADA).text
    jane = LinkVisitor(app).start_session()
    assert notice in jane.text
    jane.press("Approve and sign", title="Counsel", naming="public")
    assert notice not in jane.follow("Back to letter").text


@pytest.mark.variation
@pytest.mark.parametrize(
    ("changes", "is_shown"),
    [
        ({"cc": ["The Daily Courier"]}, True),
        ({"recipients": ["Toll Board"]}, True),
        ({"person": {"en": "Noel Marsh"}}, True),
        ({"names": {}, "person": None}, True),
        ({"office": {"en": "Minister"}}, True),
        ({"address": {"en": ["1 Quay Street"]}}, False),
        ({"names": {"en": "Ministry", "ja": "港湾省"}, "email": "office@ministry.example"}, False),
    ],
)
def test_only_a_change_of_who_gets_the_letter_is_shown(app, office, changes, is_shown):
    readdress(office, person={"en": "Ida Voss"})
    circulate(office)
    readdress(office, **changes)
    assert ("The recipients have changed" in LinkVisitor(app).text) is is_shown


@pytest.mark.variation
def test_draft_that_was_sent_before_recipients_were_stored_shows_no_change(app, office):
    circulate(office)
    execute(sa.text("UPDATE sent_draft SET addressee = NULL"))
    readdress(office, names={"en": "The Daily Courier"})
    assert "The recipients have changed" not in LinkVisitor(app).text


@pytest.mark.variation
def test_published_revision_counts_as_sent(app, office):
    circulate(office)
    for version, (old, new) in enumerate([("keep", "leave"), ("Please", "Kindly")]):
        office.edit(old, new)
        copy = db.read(working_copy.get_working_copy, office.staff, letter_id=office.letter.id)
        db.run(
            working_copy.publish_revision,
            office.staff,
            letter_id=office.letter.id,
            versions={"en": copy["en"].version},
            note=f"Change {version}.",
        )
        assert list_insertions(LinkVisitor(app)) == [new]


def test_change_to_one_language_is_shown_to_staff_and_to_readers_of_the_other(app, office):
    office.add_translation("ja")
    circulate(office)
    office.edit("keep", "leave")
    review = client_of(app, office.staff).get(f"/drafts/{office.letter.id}/review").text
    assert "<ins>leave</ins>" in review
    assert "These changes to the English text seem to be missing in Japanese:" in review
    assert "changed only" not in review
    office.send()
    signer = LinkVisitor(app, YAMADA)
    assert list_insertions(signer.open(f"{signer.link}?text=ja")) == ["leave"]


def test_email_quotes_each_reply_that_the_author_can_read_except_at_strict(app, office):
    circulate(office)
    author = LinkVisitor(app).start_session().press("Add comment", comment="Why now?")
    assert "held for review" not in author.text
    revision = db.fetch(drafting.load_letter, office.letter.id).latest
    (thread,) = db.read(comments.list_threads, office.staff, revision_id=revision.id)

    def reply(parent, text, audience=Audience.participants):
        return db.run(
            comments.reply_to_comment, office.staff, comment_id=parent.id, text=text, audience=audience
        )

    first = reply(thread, "The review starts in May.")
    assert "The review starts in May." in read_mail(JANE)[-1]
    reply(first, "More detail. " * 200 + "Unquoted.")
    assert "More detail." in read_mail(JANE)[-1]
    reply(reply(first, "Unquoted note.", Audience.staff), "Unquoted answer to the note.")
    configure(assurance="strict")
    reply(first, "Unquoted at Strict.")
    assert "Unquoted" not in "".join(read_mail(JANE))


@pytest.mark.variation
def test_identified_reader_sees_changes_since_the_draft_that_they_commented_on(app, office):
    circulate(office)
    author = LinkVisitor(app).start_session().press("Add comment", comment="Why now?")
    office.edit("keep", "leave")
    circulate(office)
    office.send()
    assert list_insertions(LinkVisitor(app)) == []
    assert list_insertions(author.open(author.link)) == ["leave"]


def test_file_that_staff_upload_for_a_company_is_its_own_and_it_hears_the_decision(app, office):
    circulate(office)
    staff, revision = client_of(app, office.staff), db.fetch(drafting.load_letter, office.letter.id).latest
    word = WordSimulator(staff.get(f"/revisions/{revision.id}.docx").data)
    word.replace("keep", "halve")
    upload = submit(staff, f"/revisions/{revision.id}/word", file=(io.BytesIO(word.save()), "Acme.docx"))
    url, values = Page(staff.get(upload.location)).read_button("Submit selected items")
    staff.post(url, data=values | {"sender": office.members["Acme, Inc."]})
    assert "1 open comment or proposal" in staff.get(f"/drafts/{office.letter.id}/review").text
    (proposal_id,) = office.column("SELECT id FROM letter_proposal")
    office.edit("Please", "Kindly")
    url, values = Page(staff.get(f"/proposals/{proposal_id}/adapt")).read_button("Accept wording")
    staff.post(url, data=values | {"text": values["text"].replace("keep", "freeze")})
    assert "freeze" in read_mail(JANE)[-1]
    assert "Kindly" not in read_mail(JANE)[-1]
    assert len(read_mail(YAMADA)) == 1
