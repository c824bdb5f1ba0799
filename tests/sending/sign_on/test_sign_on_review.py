"""Staff review sign-on requests on Status and through the API."""

import csv
import io
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from datetime import timedelta
from functools import partial

import pytest
import sqlalchemy as sa

from portal import db
from portal.api import exports as table_exports
from portal.api.rest.schemas import Paging
from portal.api.v1 import sign_on as api
from portal.core.errors import Conflict, Forbidden
from portal.core.i18n.dates import DateStyle
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.correspondence.escalation import documents, press
from portal.letters import service as letters
from portal.letters.issuance.service import preview_issue
from portal.letters.preflight.service import check_round
from portal.letters.preflight.supporters import check_resending
from portal.members.registry.logos import describe_image, prepare_logo
from portal.people.signers import list_signers
from portal.privacy import erasure
from portal.rehearsal import scenario
from portal.sending.drafts import suggest_signers
from portal.sending.sign_on import queue, review
from portal.sending.sign_on.queue import is_free_mail
from portal.signoffs.countersigning.service import countersign_letter
from portal.signoffs.requests.case import choose_stage
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.requests.privacy import erase_signer
from portal.signoffs.rounds.closing import cancel_round, close_round
from portal.signoffs.sign_on.lifecycle import purge_requests
from portal.signoffs.signed_works.entries import list_entries
from portal.signoffs.voiding.service import void_approval
from portal.status import exports
from tests.support.factories import configure
from tests.support.images import make_image
from tests.support.queued_mail import read_mail
from tests.support.sending.sign_on import Desk
from tests.support.sessions import client_for


@pytest.fixture
def desk(office):
    return Desk(office)


@pytest.mark.parametrize(
    ("domain", "expected"),
    [("GMail.example", True), ("yahoo.co.example", True), ("mail.guild.example", False)],
)
def test_free_mail_is_recognised_by_provider(domain, expected):
    assert is_free_mail(f"pat@{domain}") is expected


@pytest.mark.variation
def test_requests_are_flagged_as_duplicate_member_free_mail_or_outdated(desk):
    desk.accept(desk.ask("Tidewater Society"))
    desk.ask("Plain Guild", "Lantern Writers", "Lantern Writer Ltd", "Tidewater Society Ltd", "ACME")
    desk.ask("Free Press", email="pat@gmail.example")
    desk.ask("Subsidiary", email="pat@acme.example")
    desk.ask("Old News", revision_digest="sha256:" + "0" * 64)
    assert {item.answer.organisation: item.flags for item in desk.queue.requests} == {
        "Plain Guild": [],
        "Lantern Writers": ["duplicate"],
        "Lantern Writer Ltd": ["duplicate"],
        "Tidewater Society Ltd": ["duplicate"],
        "ACME": ["member"],
        "Free Press": ["free_mail"],
        "Subsidiary": ["member"],
        "Old News": ["outdated"],
    }


def test_accepting_skips_duplicate_member_and_outdated_requests(desk):
    first, *others = desk.ask("Nova", "NOVA Ltd", "Acme Incorporated")
    others += desk.ask("Old News", revision_digest="sha256:" + "0" * 64)
    assert desk.accept([first, *others]) == review.Outcome([first], others)
    assert desk.accept([first, *others]) == review.Outcome([], others)
    assert desk.run(review.reject_requests, request_ids=[first]).decided == []
    assert desk.supporters == ["Nova"]


def test_accepted_request_allows_corrections_only_if_the_last_one_from_its_address_does(desk):
    ask = partial(desk.ask, "Nova", email="pat@nova.example")
    earlier = desk.staff.at - timedelta(minutes=1)
    first = ask(corrections=True, confirmed_at=earlier)
    ask(corrections=False)
    desk.accept(first)
    assert [one.signoff.consents.corrections for one in desk.queue.supporters] == [False]


@pytest.mark.both_databases
def test_concurrent_reviewers_add_an_organisation_once(office_on_each_database):
    desk = Desk(office_on_each_database)
    first, second = desk.ask("Nova", "Nova Ltd")
    with ThreadPoolExecutor(3) as pool:
        outcomes = list(pool.map(desk.accept, [[first], [second], [first]]))
    assert sum(len(outcome.decided) for outcome in outcomes) == len(desk.supporters) == 1


def test_only_case_staff_decide_and_members_cannot_list(desk):
    auditor = replace(desk.staff, roles=frozenset({Role.auditor}))
    with pytest.raises(Forbidden):
        desk.run(review.reject_requests, auditor, request_ids=desk.ask("Nova"))
    with pytest.raises(Forbidden):
        desk.run(queue.find_queue, replace(desk.staff, roles=frozenset({Role.signatory}), member_id=new_id()))


def test_accept_all_leaves_flagged_and_unseen_requests(app, desk):
    desk.ask("Nova", email="pat@nova.example")
    desk.ask("Free Press", email="pat@gmail.example")
    page = desk.status(app)
    assert "Accept the 1 request that has no flag" in page
    assert "2 requests to sign are waiting for review." in page
    desk.ask("Latecomer", confirmed_at=desk.staff.at + timedelta(seconds=1))
    page = desk.post(app, unflagged_until=desk.staff.at.isoformat())
    assert desk.supporters == ["Nova"]
    assert f"/signoffs/{desk.queue.supporters[0].signoff.id}" in page
    assert "0 of 2 signed" in page
    assert "/sign/" in desk.read_email(app, "pat@nova.example").text


@pytest.mark.variation
def test_rejection_repeats_nothing_that_the_visitor_typed(app, desk):
    assert "Select at least one request." in desk.post(app, reject="yes")
    page = desk.post(app, reject="yes", request=desk.ask("Buy Pills", email="pat@pills.example"))
    assert "1 request rejected." in page
    email = desk.read_email(app, "pat@pills.example")
    assert "has not accepted" in email.text
    stored = desk.office.column("SELECT content FROM log_entry UNION ALL SELECT context FROM message")
    for typed in ("Pills", "Visitor", "Ireland"):
        assert typed not in f"{page}{email.text}{stored}"


def test_request_is_accepted_as_member_answer_only_for_unanswered_member_on_roll(app, desk):
    (first,), (second, delta) = desk.ask("Acme", email="pat@other.example"), desk.ask("Acme", "Delta GmbH")
    acme = desk.office.members["Acme, Inc."]
    assert "Accept as the answer of Acme, Inc." in desk.status(app)
    page = desk.post(app, member=f"{first}:{acme}")
    assert "1 of 2 signed" in page
    assert "Accept as the answer of" not in page
    assert "/sign/" not in desk.read_email(app, "pat@other.example").text
    assert desk.answer_for_acme(first) == review.Outcome()
    for choice in (f"{second}:{acme}", f"{delta}:{desk.office.members['Delta GmbH']}"):
        assert "A request can stand only" in desk.post(app, member=choice)
    assert desk.supporters == []


def test_staff_see_the_logo_of_a_pending_request(app, desk):
    png = prepare_logo(make_image())
    app.extensions["rensho-installation"].files.put(png)
    (key,) = desk.ask("Nova", logo=describe_image(png))
    path, client = f"/sign-on-requests/{key}/logo.png", client_for(app, desk.staff.person_id)
    assert path in desk.status(app)
    assert (client.get(path).data, desk.queue.unflagged) == (png, [])
    desk.run(review.reject_requests, request_ids=[key])
    assert client.get(path).status_code == 404


@pytest.mark.integration
def test_requests_survive_closing_and_join_a_supplement_after_issue(app, desk):
    early, late, duplicate = desk.ask("Nova", "Tidewater", "Nova Ltd")
    desk.close()
    assert "before an officer countersigns" in desk.status(app)
    page = desk.post(app, request=early)
    assert "Supporter" in page.partition("Signatories (")[2]
    assert "2 requests to sign that have not been reviewed" in page
    digests = {"revision_digest": desk.round.revision_digest, "frame_digest": desk.round.frame_digest}
    db.run(countersign_letter, desk.staff, round_id=desk.round.id, **digests)
    assert "Accept selected" not in desk.status(app)
    with pytest.raises(Conflict, match="afterwards as late signers"):
        desk.accept([late])
    scenario.seal_letter(desk.staff, desk.round.letter_id, app.extensions["rensho-installation"])
    page = desk.post(app, request=[late, duplicate])
    assert desk.supporters == ["Nova", "Tidewater"]
    assert page.count("Not added yet") == 1
    assert f"/rounds/{desk.queue.gathering.id}" in page
    page = client_for(app, desk.staff.person_id).get(f"/rounds/{desk.queue.gathering.id}").text
    assert "Countersign and add</button>" in page
    assert "No companies have been asked to sign" in page
    assert "Companies that have not answered" not in page


def test_requests_stay_pending_while_the_letter_is_not_out_for_signature(app, desk):
    ids = desk.ask("Nova")
    db.run(cancel_round, desk.staff, round_id=desk.round.id, reason="Too early.")
    assert "once it is sent again" in desk.post(app, request=ids)
    assert desk.supporters == []


def test_api_lists_accepts_and_rejects_sign_on_requests(desk):
    nova, free = *desk.ask("Nova"), *desk.ask("Free Press", email="pat@gmail.example")
    items = desk.run(api.list_sign_on_requests, paging=Paging()).items
    assert [(item.id, item.flags) for item in items] == [(nova, []), (free, ["free_mail"])]
    for operation, key in ((api.accept_sign_on_requests, nova), (api.reject_sign_on_requests, free)):
        assert desk.run(operation, body=api.SignOnSelection(request_ids=[key])).decided == [key]
    assert (desk.supporters, desk.queue.requests) == (["Nova"], [])


@pytest.mark.integration
@pytest.mark.parametrize("size", [60, pytest.param(2_000, marks=pytest.mark.integration)])
def test_sql_statement_count_does_not_depend_on_number_of_requests(app, desk, size):
    def count_statements(count):
        desk.ask(*(f"Guild {count} of {n:04}" for n in range(count)))
        unwanted = desk.ask(*["Twin"] * count)
        statements = []

        def record(_connection, _cursor, statement, *_):
            # Whether the log reads its tree nodes depends on its size, not on the batch.
            if "log_node" not in statement:
                statements.append(statement)

        sa.event.listen(sa.Engine, "before_cursor_execute", record)
        try:
            assert len(desk.queue.unflagged) == count
            assert len(desk.run(review.accept_unflagged, until=desk.staff.at).decided) == count
            assert len(desk.run(review.reject_requests, request_ids=unwanted).decided) == count
        finally:
            sa.event.remove(sa.Engine, "before_cursor_execute", record)
        return len(statements)

    count_statements(2)
    assert count_statements(3) == count_statements(size)
    desk.ask(*(f"Club {n}" for n in range(51)))
    page = " ".join(desk.status(app, "?requests_page=2&select_requests=all").split())
    assert (page.count('name="request"'), page.count(" checked> <label"), page.count("/signoffs/")) == (
        1,
        1,
        50,
    )


@pytest.mark.integration
def test_suspected_duplicate_can_be_overruled_but_a_repeat_cannot(app, desk):
    desk.accept(desk.ask("Nova", email="pat@nova.example"))
    assert desk.accept(desk.ask("Nova", location="Kenya")).decided
    suspected = desk.ask("Nova", location="Dublin", email="kim@nova.example")
    repeat = desk.ask("Nova Ltd", email="pat@nova.example")
    assert desk.post(app, request=suspected).count("Accept as a different organisation") == 1
    desk.post(app, distinct=suspected + repeat)
    assert [request.id for request in desk.queue.requests] == repeat
    with db.transaction() as session:
        session.execute(sa.text("DELETE FROM message"))
    desk.run(review.reject_requests, request_ids=repeat)
    assert "still counts" in desk.read_email(app, "pat@nova.example").text


def test_voided_supporter_does_not_block_its_organisation(desk):
    desk.accept(desk.ask("Nova"))
    signoff_id = desk.queue.supporters[0].signoff.id
    db.run(void_approval, desk.staff, round_id=desk.round.id, signoff_id=signoff_id, reason="No authority.")
    desk.accept(desk.ask("Nova"))
    assert desk.supporters == ["Nova"]


@pytest.mark.variation
def test_request_with_voided_name_or_address_is_flagged_after_resending(app, desk):
    desk.accept(desk.ask("Nova", email="pat@nova.example"))
    signoff_id = desk.queue.supporters[0].signoff.id
    db.run(void_approval, desk.staff, round_id=desk.round.id, signoff_id=signoff_id, reason="No authority.")
    desk.resend()
    desk.ask("Nova Ltd", "Plain Guild")
    desk.ask("Lantern", email="Pat@nova.example")
    flags = {item.answer.organisation: item.flags for item in desk.queue.requests}
    assert flags == {"Nova Ltd": ["voided"], "Plain Guild": [], "Lantern": ["voided"]}
    assert "Like a voided signature" in desk.status(app)


def test_unnamed_supporter_in_the_text_is_flagged_and_the_officer_is_asked(app, office):
    office.edit("as they are", "as they are for Tidewater Writers Ltd")
    desk = Desk(office)
    ids = desk.ask("Tidewater Writers Ltd", naming="unnamed")
    assert desk.queue.requests[0].flags == ["mentioned"]
    desk.accept(ids)
    desk.close()
    assert "Tidewater Writers Ltd has not agreed to be named" in desk.status(app)


def test_supporters_are_exported_and_their_signers_are_found_once(app, desk):
    desk.accept(desk.ask("=Nova", email="pat@nova.example"))
    campaign_id = desk.round.campaign_id
    data = (
        client_for(app, desk.staff.person_id).get(f"/campaigns/{campaign_id}/board.csv?table=supporters").data
    )
    (row,) = csv.DictReader(io.StringIO(data.decode("utf-8-sig")))
    assert (row["organisation"], row["state"], row["signer_email"]) == (
        "'=Nova",
        "signed",
        "pat@nova.example",
    )
    assert (
        db.read(exports._collect_files, desk.staff, campaign_id=campaign_id, style=DateStyle())[
            "supporters.csv"
        ]()
        == data
    )
    (item,) = table_exports._iter_table_items(desk.staff, "supporters", None)
    assert item["id"] == row["id"]
    assert [person.email for person in db.read(list_signers, desk.staff)].count("pat@nova.example") == 1


@pytest.mark.integration
def test_supporter_yet_to_sign_again_can_be_reminded_or_given_a_new_signer(app, desk):
    desk.accept(desk.ask("Nova", email="pat@nova.example") + desk.ask("Tide", email="pat@tide.example"))
    db.run(erase_signer, desk.staff, emails=["pat@tide.example"], name="", instead="x@erased.invalid")
    desk.resend()
    app.config["WTF_CSRF_ENABLED"] = False
    client, page = client_for(app, desk.staff.person_id), desk.status(app)
    assert page.count("Yet to sign again") == 2
    assert "Please review and sign" in read_mail("pat@nova.example")[-1]
    assert "Ask someone else" not in read_mail("pat@nova.example")[-1]
    nova, tide = (
        f"/drafts/{desk.round.letter_id}/signers/{row.supporter.line.member_id}" for row in desk.queue.rows
    )
    assert (f"{nova}/link" in page, tide in page, f"{tide}/link" in page) == (True, True, False)
    assert "A reminder with a new link" in client.post(f"{nova}/link", follow_redirects=True).text
    assert desk.round.id in client.post(tide, data={"name": "Kim Lee", "email": "kim@tide.example"}).location
    assert desk.queue.rows[1].email == "kim@tide.example"


def test_supporter_is_told_when_strict_assurance_leaves_it_out(app, desk):
    desk.accept(desk.ask("Nova", email="pat@nova.example"))
    for assurance, count in (("standard", 0), ("strict", 1)):
        configure(assurance=assurance)
        assert len(db.fetch(lambda session: list(check_resending(session, desk.round.letter_id)))) == count
    desk.resend()
    assert [row.supporter.state for row in desk.queue.rows] == ["left_out"]
    assert desk.list_templates("pat@nova.example")[-1] == "signoffs/supporter_dropped"


@pytest.mark.integration
def test_supporter_that_missed_a_revision_hears_of_the_issue_and_can_join_late(app, desk):
    desk.accept(desk.ask("Nova", email="pat@nova.example"))
    (first_id,) = desk.office.column("SELECT id FROM signature_request WHERE email = 'pat@nova.example'")
    desk.resend(("fees as", "dues as"))
    desk.issue(app)
    assert "letters/issued" in desk.list_templates("pat@nova.example")
    desk.accept(desk.ask("Nova", email="pat@nova.example"))
    (row,) = desk.queue.rows
    assert (row.supporter.state, row.supporter.signoff.act["round"]["revision"]) == ("signed", 2)
    assert "Not asked yet" not in client_for(app, desk.staff.person_id).get(f"/rounds/{row.round.id}").text
    db.run(close_round, desk.staff, round_id=row.round.id)
    desk.seal(app, row.round)
    stage = db.fetch(
        lambda session: choose_stage(session, desk.staff.at, session.get(SignatureRequest, first_id))
    )
    app.config["WTF_CSRF_ENABLED"] = False
    path = f"/drafts/{row.round.letter_id}/signers/{row.supporter.line.member_id}"
    client_for(app, desk.staff.person_id).post(path, data={"name": "Kim Lee", "email": "kim@nova.example"})
    assert first_id in desk.office.column("SELECT id FROM signature_request WHERE revoked_at IS NOT NULL")
    assert stage.round_id == row.round.id


@pytest.mark.integration
@pytest.mark.parametrize(("email", "blocks"), [("pat@nova.example", True), ("kim@other.example", False)])
def test_sealed_supporter_that_signs_as_a_late_member_is_reported(app, desk, email, blocks):
    desk.accept(desk.ask("Delta GmbH", email="pat@nova.example"))
    desk.issue(app)
    desk.accept(desk.ask("Tidewater"))
    desk.ask("Delta GmbH", email=email)
    assert "use “Add signers”" in desk.status(app)
    assert "added after countersigning" in desk.status(app)
    round_id, answer = desk.queue.gathering.id, desk.queue.requests[0].answer
    member_id = desk.office.members["Delta GmbH"]
    db.run(
        review.supporters.accept_as_member, desk.staff, round_id=round_id, member_id=member_id, answer=answer
    )
    findings = db.read(
        check_round, desk.staff, round_id=round_id, installation=app.extensions["rensho-installation"]
    )
    assert [finding.blocking for finding in findings if finding.code == "supporters"] == [blocks]


SAME_ADDRESS = {"email": "pat@nova.example", "email_key": "pat@nova.example"}


@pytest.mark.variation
def test_staff_and_visitor_are_told_that_a_narrower_choice_applies(app, desk):
    desk.ask("Nova", naming="unnamed", state="lapsed", **SAME_ADDRESS)
    ids, note = desk.ask("Nova", **SAME_ADDRESS), "applies instead: Counted but not named"
    assert note in desk.status(app)
    desk.accept(ids)
    assert note in " ".join(desk.read_email(app, "pat@nova.example").text.split())


def test_later_request_narrows_a_members_signature(app, desk):
    jane = {"email": "jane@acme.example", "email_key": "jane@acme.example"}
    desk.answer_for_acme(*desk.ask("Acme", **jane))
    db.run(close_round, desk.staff, round_id=desk.round.id)
    with db.transaction() as session:
        session.execute(sa.text("DELETE FROM message"))
    desk.run(review.reject_requests, request_ids=desk.ask("Acme", naming="unnamed", **jane))
    assert "still counts" in desk.read_email(app, jane["email"]).text
    assert desk.status(app).count("Counted but not named") == 2  # The table and the officer's list.
    assert db.read(preview_issue, desk.staff, letter_id=desk.round.letter_id).addressee == 0
    desk.seal(app, desk.round)
    editions = str(desk.office.column("SELECT projection FROM letter_edition"))
    assert ("Acme" in editions, "Pat Visitor" in editions) == (False, False)
    assert "Later choice" in str(desk.office.column("SELECT record FROM letter_issue"))


def test_former_signer_cannot_narrow_a_members_signature(desk):
    desk.close()
    with db.transaction() as session:
        session.execute(sa.update(SignatureRequest).values(revoked_at=desk.staff.at))
    later = desk.staff.at + timedelta(hours=1)
    desk.ask("Nova", naming="unnamed", email_key="jane@acme.example", confirmed_at=later)
    assert db.fetch(list_entries, desk.round, later)[0].signoff.is_public


@pytest.mark.integration
def test_second_request_narrows_a_signature_until_it_is_issued(app, desk):
    tide = {"email": "pat@tide.example", "email_key": "pat@tide.example"}
    desk.accept(desk.ask("Nova", **SAME_ADDRESS) + desk.ask("Tide", **tide))
    shown = db.fetch(list_entries, desk.round, desk.staff.at)
    desk.run(review.reject_requests, request_ids=desk.ask("Nova", naming="unnamed", **SAME_ADDRESS))
    desk.ask("Tide", naming="unnamed", state="unconfirmed", confirmed_at=None, **tide)
    assert db.fetch(list_entries, desk.round, desk.staff.at) != shown
    assert not any(row.needs_review for row in desk.queue.rows)
    desk.issue(app)
    editions = str(desk.office.column("SELECT projection FROM letter_edition"))
    assert ("Nova" in editions, "Tide" in editions) == (False, True)
    desk.ask("Tide", naming="unnamed", confirmed_at=desk.staff.at + timedelta(hours=1), **tide)
    assert [row.signoff.consents.naming for row in desk.queue.supporters] == ["unnamed", "public"]
    assert [row.as_json()["naming"] for row in desk.queue.rows] == ["unnamed", "unnamed"]
    issue = db.fetch(letters.find_letter_issue, desk.round.letter_id)
    case = press.build_public_case(db.read(letters.preview_public_letter, desk.staff, issue_id=issue.id))
    text = documents.render_document_text(press.build_press_statement(case), "en")
    for part in ("of 1 member", "outside the association\nTide\n1 signatory is not named"):
        assert part in text


@pytest.mark.parametrize(
    ("decide", "is_erased"),
    [
        (review.reject_requests, True),
        (review.reject_requests, False),
        (partial(review.accept_requests, are_distinct=True), True),
    ],
)
def test_narrower_choice_outlasts_its_request(desk, decide, is_erased):
    desk.accept(desk.ask("Nova", **SAME_ADDRESS))
    desk.run(decide, request_ids=desk.ask("Nova Holdings", naming="unnamed", **SAME_ADDRESS))
    if is_erased:
        person = next(p for p in db.read(list_signers, desk.staff) if p.email == "pat@nova.example")
        preview = db.read(erasure.preview_erasure, desk.staff, person_id=person.id)
        db.run(erasure.erase_account, desk.staff, person_id=person.id, expected_digest=preview.digest)
    else:
        db.run(purge_requests, desk.staff, retention=timedelta(0))
    assert not desk.office.column("SELECT id FROM sign_on_request")
    assert {row.as_json()["naming"] for row in desk.queue.rows} == {"unnamed"}


@pytest.mark.variation
def test_voided_signers_address_is_not_suggested(desk):
    desk.answer_for_acme(*desk.ask("Acme", email="jane@acme.example"))
    db.run(
        lambda session, _actor: session.execute(
            sa.text("UPDATE member SET contact_email = 'jane@acme.example'")
        ),
        desk.staff,
    )
    (signoff_id,) = desk.office.column("SELECT id FROM signoff")
    db.run(void_approval, desk.staff, round_id=desk.round.id, signoff_id=signoff_id, reason="No authority.")
    emails = {signer.company: signer.email for signer in db.read(suggest_signers, desk.staff)}
    assert (emails["Acme, Inc."], emails["Delta GmbH"]) == ("", "jane@acme.example")


def test_review_says_that_supporters_do_not_see_the_reasons(app, desk):
    db.run(cancel_round, desk.staff, round_id=desk.round.id, reason="Too early.")
    desk.office.edit("fees as", "dues as")
    path = app.url_map.bind("").build("sending.review", {"letter_id": desk.round.letter_id})
    assert "Supporters will not." in client_for(app, desk.staff.person_id).get(path).text
