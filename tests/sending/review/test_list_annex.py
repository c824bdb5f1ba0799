"""The annex that cites a published list: the option, what signers see, and which works are marked."""

import json
from dataclasses import replace
from datetime import timedelta

import pytest

from portal import db
from portal.campaigns.participation import answer_invitation, invite_members
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.letters.issuance.snapshot import build_reviewed_record
from portal.letters.preflight.contents import count_contents
from portal.letters.record.disclosure import find_disclosures
from portal.signoffs.rounds import freezing
from portal.signoffs.rounds.frame import restrict_to_supporter
from portal.works.claims.service import build_works_schedule, settle_claims
from portal.works.fields.identifiers import parse_prefixed_identifier
from portal.works.fields.work import WorkKind, WorkRow
from portal.works.lists.service import replace_rows
from portal.works.published_lists import service as published_lists
from portal.works.published_lists.tasks import ListUpload, enqueue_check
from portal.works.submissions.latest import get_latest_submission
from portal.works.submissions.service import submit_list
from tests.letters.list_checks import PUBLISHED_LIST, answer_match, cite_list, record_check
from tests.support.actors import make_actor
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.scenarios.office import list_rounds
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.sending.staff_pages import open_review, press

LINES = "ACME, Jane Smith, jane@acme.example\nDelta GmbH, Dirk Roth, dirk@delta.example"
CITED = {**PUBLISHED_LIST, "method": "unambiguous-or-confirmed"}
MATCHES = {"Found": True, "Early": False, "Late": False, "Regretted": False, "Rival": True, "Shared": False}


def submit(office, company, *titles, rows=()):
    """Submit a works list for the company, and return its signer."""
    scope = {"campaign_id": office.letter.campaign_id, "member_id": office.members[company]}
    signer = make_actor(
        Role.signatory, member_id=scope["member_id"], person_id=office.staff.person_id, at=office.staff.at
    )
    ids = [scope["member_id"]]
    db.run(invite_members, office.staff, campaign_id=scope["campaign_id"], member_ids=ids)
    db.run(answer_invitation, signer, join=True, **scope)
    rows = rows or [WorkRow(title, kind=WorkKind.book, published="2020") for title in titles]
    db.run(replace_rows, signer, rows=rows, **scope)
    db.run(submit_list, signer, consent="public", **scope)
    return signer


def check(office, **changes):
    """Record a check against a published list, with the results in `MATCHES`."""
    db.run(record_check, office.staff, campaign_id=office.letter.campaign_id, matches=MATCHES, **changes)


def send(office):
    db.run(cite_list, office.staff, campaign_id=office.letter.campaign_id)
    return office.send(LINES)


def answer(office, signer, title, confirm=True, minutes=0):
    """Confirm or reject the possible match for *title*."""
    later = replace(signer, at=signer.at + timedelta(minutes=minutes))
    db.run(answer_match, later, campaign_id=office.letter.campaign_id, title=title, confirm=confirm)


def build_record(app, office, view):
    def build(session, actor):
        frozen = freezing.preview_issuance(session, actor, round_id=view.id)
        return build_reviewed_record(session, actor, frozen, app.extensions["rensho-installation"])[:2]

    return db.read(build, office.staff)


@pytest.mark.integration
def test_review_offers_annex_after_a_check_and_freezes_the_list_that_it_showed(letter, office_site):
    submit(letter, "Acme, Inc.", "Found", "Late")
    stale_page = open_review(office_site)
    assert 'name="cites_list"' not in stale_page
    check(letter)
    page = press(office_site, stale_page, 409, send="1")
    assert "1 possible match has not been confirmed" in page
    page = press(office_site, page, 200, save_options="1", cites_list="y")
    assert page.count("1 possible match has not been confirmed") == 1
    preview = office_site.client(letter.staff).get(f"/drafts/{letter.letter.id}/preview.pdf").data
    assert "[…] works in the schedule appear in the list “Open Shelf”" in extract_pdf_text(preview)
    edit_page = office_site.get(letter.staff, f"/campaigns/{letter.letter.campaign_id}/edit")
    assert '<input type="hidden" name="cites_list" value="y">' in edit_page
    press(office_site, page, 303, send="1", cites_list="y")
    check(letter, name="Another Shelf")
    (view,) = list_rounds(letter)
    assert view.frame["published_list"].items() > CITED.items()
    assert "presentation" not in view.frame
    assert "published_list" not in restrict_to_supporter(view).frame


@pytest.mark.variation
def test_check_adds_no_annex_without_the_option(letter):
    check(letter)
    assert "published_list" not in letter.send().frame


@pytest.mark.integration
def test_signer_sees_own_marks_and_only_matches_that_counted_at_sending_are_marked(app, letter):
    acme = submit(letter, "Acme, Inc.", "Found", "Early", "Late", "Regretted", "Absent")
    submit(letter, "Delta GmbH", "Rival")
    check(letter)
    answer(letter, acme, "Early")
    answer(letter, acme, "Regretted")
    view = send(letter)
    answer(letter, acme, "Late", minutes=1)
    jane = LinkVisitor(app)
    assert "appear in the list “Open Shelf”" in jane.text
    assert "a matching creator or year" in jane.text
    assert not any(title in jane.text + json.dumps(view.frame) for title in MATCHES)
    assert jane.sign().html.xpath("//*[@id='list-annex']//li//text()") == ["Found", "Early", "Regretted"]
    jane.press("Sign with these details")
    answer(letter, acme, "Regretted", confirm=False, minutes=2)
    record, schedule = build_record(app, letter, view)
    assert record["published_list"] == CITED
    assert [work.title for work in schedule if work.in_published_list] == ["Found", "Early"]


@pytest.mark.variation
@pytest.mark.parametrize("owners", [["Acme, Inc."], ["Acme, Inc.", "Delta GmbH"]])
def test_joint_work_is_marked_only_if_it_counts_for_every_owner(letter, owners):
    signers = [submit(letter, company, "Shared") for company in ("Acme, Inc.", "Delta GmbH")]
    campaign_id, counted = letter.letter.campaign_id, {letter.members[name] for name in owners}
    db.run(settle_claims, letter.staff, campaign_id=campaign_id, reason="Co-published.")

    def build(session, _actor):
        ids = {s.member_id: get_latest_submission(session, campaign_id, s.member_id).id for s in signers}
        return build_works_schedule(session, campaign_id, ids, is_marked=lambda who, _: who in counted)

    (row,) = db.read(build, letter.staff)
    assert row.in_published_list is (len(owners) == 2)


def test_withheld_company_in_name_of_list_is_reported(app, letter):
    check(letter, name="The Delta GmbH catalogue")
    (disclosure, *_) = find_disclosures(*build_record(app, letter, send(letter)))
    assert (disclosure.part, disclosure.term) == ("published_list", "Delta GmbH")


def test_identifier_matches_of_release_0_3_are_judged_again(letter):
    numbers = {
        "Salt": ["ISBN 9780306406157"],
        "Filler": ["ISBN 0000000000"],
        "Low Tide": ["GTIN 099999000016"],
        "Paper Kite": ["GTIN 099999000016"],
        "Covered": ["ISWC T-034.524.680-1", "ISRC GBXXX2400001"],
    }
    rows = [
        WorkRow(title, identifiers=tuple(map(parse_prefixed_identifier, own)), url="https://acme.example/")
        for title, own in numbers.items()
    ]
    member_id = submit(letter, "Acme, Inc.", rows=rows).member_id
    check(letter)
    current = db.read(
        lambda s, _a: published_lists.get_current_check(s, letter.letter.campaign_id), letter.staff
    )
    old = replace(current, id=new_id(), kinds=None)
    found = [
        published_lists.FoundWork(
            member_id=member_id,
            number=n,
            fingerprint=published_lists.get_fingerprint(replace(row, url="")),
            by_identifier=True,
            line=n,
            title="",
            creators="",
            identifier=str(row.identifiers[0]),
        )
        for n, row in enumerate(rows, 1)
    ]
    db.run(published_lists.save_check, letter.staff, check=old, found=found)
    counted = db.read(lambda s, actor: published_lists.list_counted(s, old.id, actor.at), letter.staff)
    assert counted == {member_id: {published_lists.get_fingerprint(rows[0])}}
    assert found[0].fingerprint not in counted[member_id]
    assert db.read(lambda s, _a: published_lists.count_unanswered(s, old.id), letter.staff) == {member_id: 4}


@pytest.mark.integration
def test_review_warns_of_running_check_and_unchecked_lists(letter, office_site):
    check(letter)
    submit(letter, "Acme, Inc.", "Found")
    db.run(cite_list, letter.staff, campaign_id=letter.letter.campaign_id)
    page = open_review(office_site)
    assert "since then will not be marked" in page
    assert "still running" not in page
    upload = ListUpload(
        campaign_id=letter.letter.campaign_id,
        name="Index",
        source="index.example",
        published_on="2026-01-05",
        file_digest=CITED["sha256"],
    )
    db.run(enqueue_check, letter.staff, upload=upload)
    assert "still running" in press(office_site, page, 200, save_options="1", cites_list="y")


@pytest.mark.integration
@pytest.mark.parametrize("is_checked", [True, False])
def test_officer_summary_counts_list_submitted_after_the_check(app, letter, is_checked):
    if not is_checked:
        check(letter)
    submit(letter, "Acme, Inc.", "Found", "Late")
    if is_checked:
        check(letter)
    view = send(letter)
    LinkVisitor(app).sign().press("Sign with these details")
    record, schedule = build_record(app, letter, view)
    frozen = db.read(freezing.preview_issuance, letter.staff, round_id=view.id)
    contents = db.fetch(count_contents, frozen, record, schedule)
    assert contents.works.unchecked_lists == (0 if is_checked else 1)
    assert contents.works.unanswered_matches == (1 if is_checked else 0)
