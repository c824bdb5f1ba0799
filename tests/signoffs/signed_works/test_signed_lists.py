"""Once a company has signed, only someone who can sign changes its list."""

import io

import pytest

from portal import db
from portal.core.permissions import Role
from portal.identity.people.service import create_person
from portal.members.seats.service import add_seat
from portal.signoffs.requests import service as requests
from portal.signoffs.signed_works.signing_list import ListEntry, submit_entry
from portal.works.claim_rules import NOT_OURS
from portal.works.claims.service import answer_claims, list_work_claims, mark_joint
from portal.works.fields.columns import WorkField
from portal.works.fields.work import WorkListing
from portal.works.formats import spreadsheet
from portal.works.lists.service import (
    delete_row,
    get_works_list,
    reopen_list,
    replace_rows,
    save_row,
    undo_last_change,
)
from portal.works.lists.signed import SignedListError
from portal.works.lists.uploads import confirm_upload
from portal.works.submissions.reuse import fill_list
from portal.works.submissions.service import submit_list
from tests.support.actors import make_actor
from tests.support.scenarios.office import JANE
from tests.support.scenarios.voting_site import Site
from tests.support.sending.link_visitor import LinkVisitor
from tests.support.worker import run_worker

ACME, OMAR = "Acme, Inc.", "omar@acme.example"


def add_user(office, role, email=OMAR):
    person = db.run(create_person, office.staff, email=email, name="Omar Diaz", language="en")
    ids = {"person_id": person.id, "member_id": office.members[ACME]}
    db.run(add_seat, office.staff, **ids, roles=[role], authority="Counsel")
    return make_actor(role, **ids, at=office.staff.at, person_name=person.name)


def sign(app, address=JANE):
    page = LinkVisitor(app, address).start_session()
    boxes = {box.name: box.get("value") for box in page.html.xpath("//input[@name='without_list']")}
    page.press("Approve and sign", title="Counsel", works_titles="Blue Harbour", **boxes)
    assert "Thank you" in page.text
    return page


@pytest.fixture
def scope(letter):
    letter.round = letter.send()
    return {"campaign_id": letter.letter.campaign_id, "member_id": letter.members[ACME]}


@pytest.mark.both_databases
@pytest.mark.parametrize("role", [Role.contributor, pytest.param(Role.manager, marks=pytest.mark.variation)])
def test_account_that_cannot_sign_cannot_write_a_signed_list(app, letter, scope, role):
    colleague = add_user(letter, role)
    sign(app)
    db.run(reopen_list, add_user(letter, Role.signatory, "deputy@acme.example"), **scope)
    shown = db.read(get_works_list, colleague, **scope).version
    writes = {
        save_row: {
            "cells": {WorkField.title_en: "Renamed", WorkField.kind: "film"},
            "number": 1,
            "expected_version": shown,
        },
        delete_row: {"number": 1, "expected_version": shown},
        undo_last_change: {"expected_version": shown},
        replace_rows: {"rows": []},
        confirm_upload: {"upload_id": ""},
        submit_list: {"consent": "withheld"},
        fill_list: {"rows": [], "consent": WorkListing.public},
        reopen_list: {},
    }
    for write, arguments in writes.items():
        with pytest.raises(SignedListError, match="ask Jane Smith"):
            db.run(write, colleague, **scope, **arguments)
    assert (
        db.run(
            submit_entry,
            colleague,
            round_id=letter.round.id,
            entry=ListEntry(titles="", expected_version="", earlier_id=""),
        )
        is None
    )


@pytest.mark.variation
def test_pages_offer_no_change_and_keep_a_typed_work(app, letter, scope):
    colleague, site = add_user(letter, Role.contributor), Site(app, letter)
    path = f"/campaigns/{scope['campaign_id']}/works"
    sign(app).open(path).press("Add details or restrict a work")
    page = site.get(colleague, path)
    assert "ask Jane Smith" in page
    assert not [
        part for part in ("/rows/new", '/rows/1"', "/upload", "/submit", "/undo") if path + part in page
    ]
    assert f"/rounds/{letter.round.id}/works" not in site.get(colleague, f"/rounds/{letter.round.id}/sign")
    for form in (f"{path}/rows/1", f"{path}/submit", f"/drafts/{letter.letter.id}/works/earlier"):
        assert site.client(colleague).get(form).location == path
    page = site.post(
        colleague, f"{path}/rows/new", 403, page=path, title="Red Lantern", consent="", kind="film", version=1
    ).text
    assert "Red Lantern" in page
    assert "ask Jane Smith" in page


@pytest.mark.variation
@pytest.mark.parametrize("in_background", [False, True])
def test_upload_that_predates_the_signature_gets_the_reason(app, letter, scope, monkeypatch, in_background):
    target = {"round_id": letter.round.id, "member_id": scope["member_id"]}
    db.run(requests.request_works, letter.staff, name="Omar Diaz", email=OMAR, **target)
    omar = LinkVisitor(app, OMAR).press("Upload your works list").enter_code()
    omar.press("Upload", file=(io.BytesIO(b"Title\nRed Lantern\nPaper Moon"), "works.csv"))
    if in_background:
        monkeypatch.setattr(spreadsheet, "SMALL_ROWS", 1)
        task = omar.press("Submit this list").path
        sign(app)
        run_worker(app)
        omar.open(task)
    else:
        sign(app)
        omar.press("Submit this list")
    assert omar.status == 200
    assert "ask Jane Smith" in omar.text
    assert letter.column("SELECT title FROM works_row") == ["Blue Harbour"]


@pytest.mark.parametrize("role", [pytest.param(Role.manager, marks=pytest.mark.variation), Role.signatory])
def test_requested_signer_edits_through_any_account_until_replaced(app, letter, scope, role):
    jane = add_user(letter, role, JANE)
    sign(app)
    db.run(reopen_list, jane, **scope)
    target = {"round_id": letter.round.id, "member_id": jane.member_id}
    db.run(requests.request_signature, letter.staff, name="Nao Oda", email="nao@acme.example", **target)
    with pytest.raises(SignedListError, match="ask Nao Oda"):
        db.run(reopen_list, jane, **scope)


def test_company_admin_cannot_disclaim_a_signed_work(app, letter, scope):
    admin = add_user(letter, Role.manager)
    sign(app)
    target = {
        "round_id": letter.round.id,
        "member_id": letter.column("SELECT member_id FROM signature_request WHERE language = 'ja'")[0],
    }
    db.run(
        requests.request_signature,
        letter.staff,
        name="Nao Oda",
        email="nao@aozora.example",
        language="en",
        **target,
    )
    sign(app, "nao@aozora.example")
    keys = [claim.key for claim in db.read(list_work_claims, letter.staff, campaign_id=scope["campaign_id"])]
    with pytest.raises(SignedListError):
        db.run(answer_claims, admin, **scope, keys=keys, answer=NOT_OURS)
    assert db.run(mark_joint, admin, **scope, keys=keys) == 1
