"""No data from one member's works reaches another member (invariant 6).

One member's lists contain a canary string in every field, file name, remark and reason. Another participant
and an uninvited member then open every URL, search and trigger errors, and their email and the log are
checked. As a control, the owner and staff must find the canaries that they may see.
"""

import email
import email.policy
import io
import logging
import zipfile
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
import sqlalchemy as sa
from flask import Flask
from werkzeug.routing import Rule
from werkzeug.test import TestResponse

from portal import db
from portal.audit import log
from portal.core.actor import Actor, system_actor
from portal.core.ids import new_id
from portal.core.permissions import STAFF_ROLES
from portal.members.registry.service import set_association
from portal.rehearsal.scenario import publish_draft
from portal.signoffs.rounds.opening import open_round
from portal.works import exports
from portal.works.claims.service import settle_claims
from portal.works.fields.identifiers import parse_identifier
from portal.works.fields.work import (
    CoOwner,
    HolderRole,
    OtherTitle,
    WorkKind,
    WorkListing,
    WorkRight,
    WorkRow,
)
from portal.works.formats.spreadsheet import read_works_file
from portal.works.lists.uploads import confirm_upload, save_upload
from portal.works.submissions.latest import get_latest_submission
from portal.works.submissions.review import return_submission, save_work_remark
from tests.journeys.setup_steps import create_officer, load_brief_without_exhibits
from tests.support.app import client_with_new_seat, create_test_app
from tests.support.databases import use_sqlite_copy
from tests.support.html_checks import ValidatingClient, page, text_of
from tests.support.log import served
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.rows import insert
from tests.support.works.sample_lists import MIST, ROCKET, WorksScenario, make_works_scenario
from tools.access_docs import BY_TOKEN

SUBMITTED = frozenset(
    [
        "canarytitle",
        "canaryja",
        "canaryen",
        "canaryroman",
        "canaryreading",
        "canaryother",
        "canaryowner",
        "canarycode",
        "canarynotice",
        "canaryplace",
        "canarytwin",
        "canary.example",
        "10.1234/canary",
    ]
)
"""One canary for each free-text field."""
TO_MEMBER = frozenset({"canaryremark", "canaryreason"})
DRAFT = frozenset({"canarydraft", "canarybroken", "canaryfile", "canarywaits"})
"""Private to the member: draft rows, invalid rows, and an unconfirmed upload's name and rows."""
STAFF_ONLY = frozenset({"canaryunsent", "canarybasis"})
ALL = SUBMITTED | TO_MEMBER | DRAFT | STAFF_ONLY
SEARCHED = "霧の"
"""Occurs in a title of each member. The page echoes the query, so it cannot be a canary."""

ROW = WorkRow(
    f"{SEARCHED}canarytitle", title_ja="canaryja", title_en="canaryen", romanised="canaryroman", reading="canaryreading",
    kind=WorkKind.tv, published="2001", identifiers=(parse_identifier("doi", "10.1234/canary"),), co_owners=(CoOwner("canaryowner", agrees=True),),
    url="https://canary.example/1", code="canarycode", territories=("JP",), other_titles=(OtherTitle("canaryother"),),
    role=HolderRole.committee, rights=(WorkRight.adaptation,), notice="canarynotice", reserved=True, reservation="canaryplace",
)  # fmt: skip
SHARED_ROW = replace(MIST, title_en="canarytwin", consent=WorkListing.addressee)
"""Both members list this work, but the English title is private to the owner."""


@dataclass(frozen=True)
class CanarySite:
    """An application with two campaigns: one with a returned list, and one with an open vote."""

    app: Flask
    scenario: WorksScenario
    owner: ValidatingClient
    other: ValidatingClient
    staff: ValidatingClient
    stranger: ValidatingClient
    places: tuple[Mapping[str, str], ...]
    """The URL parameters for the test data, in each campaign."""


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory, sqlite_template: Path) -> Iterator[CanarySite]:
    folder = tmp_path_factory.mktemp("canaries")
    with use_sqlite_copy(sqlite_template, folder):
        app = create_test_app(folder)
        scenario = make_works_scenario()
        scenario = replace(
            scenario, **{name: replace(getattr(scenario, name), at=datetime.now(UTC)) for name in ("one", "other")},
            staff=replace(scenario.staff, at=datetime.now(UTC), roles=STAFF_ROLES),
        )  # fmt: skip
        clients = [
            client_with_new_seat(app, actor)
            for actor in (scenario.one, scenario.other, scenario.staff, scenario.stranger)
        ]
        returned = _create_returned_list(scenario)
        voting = _open_vote(replace(scenario, campaign_id=_create_second_campaign(scenario)))
        scope = {"campaign_id": voting["campaign_id"], "member_id": scenario.one.member_id}
        task_id = db.run(exports.enqueue_works_export, scenario.one, **scope, submission_id=None, kind="csv")
        app.extensions["rensho-worker"]().drain(datetime.now(UTC))
        yield CanarySite(
            app, scenario, *clients, ({**returned, "errand_id": task_id}, {**voting, "errand_id": task_id})
        )


def _create_returned_list(scenario: WorksScenario) -> dict[str, str]:
    """Create a returned list with later edits, invalid rows and an unconfirmed upload."""
    scope, review = scenario.scope(scenario.one), {**scenario.scope(scenario.one)}
    scenario.submit_works(scenario.other, MIST, ROCKET)
    submission = scenario.submit_works(scenario.one, ROW, SHARED_ROW)
    db.run(settle_claims, scenario.staff, campaign_id=scenario.campaign_id, reason="canarybasis")
    review["submission_id"] = submission.id
    db.run(save_work_remark, scenario.staff, **review, number=1, text="canaryremark")
    db.run(return_submission, scenario.staff, **review, reason="canaryreason")
    scenario.fill(scenario.one, WorkRow("canarydraft"), add=True)
    for data, name in (
        ("Title,Year,Share\nSalt,2001,\ncanarybroken,2002,150%\n", "a.csv"),
        ("Title\ncanarywaits\n", "canaryfile.csv"),
    ):
        result = read_works_file(data.encode())
        upload = db.run(save_upload, scenario.one, **scope, file_name=name, data=data.encode(), result=result)
        if name == "a.csv":
            db.run(confirm_upload, scenario.one, **scope, upload_id=upload.id, add=True)
    return {**review, "number": "1"}


def _create_second_campaign(scenario: WorksScenario) -> str:
    """Create a campaign with the same participants."""
    campaign_id = new_id()

    def insert_rows(session, _actor) -> None:
        insert(
            session, "campaign", id=campaign_id, title={"en": "Vote", "ja": "投票"}, addressee={"names": {"en": "X"}}, summary={},
            order_rule="gojuon",
        )  # fmt: skip
        for actor in (scenario.one, scenario.other):
            insert(
                session, "participation", campaign_id=campaign_id, member_id=actor.member_id, state="joined"
            )

    db.run(insert_rows, scenario.staff)
    return campaign_id


def _open_vote(scenario: WorksScenario) -> dict[str, str]:
    """Submit both lists, add an unsent staff remark to one, and open a vote on a letter."""
    db.run(
        set_association, system_actor(scenario.staff.at), names={"en": "Fictional Association"}, code="FCA",
        address={"en": ["1 Example Street"]}, contact="office@fca.example",
    )  # fmt: skip
    create_officer()
    scenario.submit_works(scenario.other, MIST, ROCKET)
    submission = scenario.submit_works(scenario.one, ROW, SHARED_ROW)
    scope = {**scenario.scope(scenario.one), "submission_id": submission.id}
    db.run(save_work_remark, scenario.staff, **scope, number=1, text="canaryunsent")
    db.run(settle_claims, scenario.staff, campaign_id=scenario.campaign_id, reason="canarybasis")
    revision = publish_draft(scenario.staff, scenario.campaign_id, load_brief_without_exhibits(), "First.")
    deadline = scenario.staff.at + timedelta(days=14)
    round_ = db.run(open_round, scenario.staff, letter_id=revision.letter_id, rule="1", deadline=deadline)
    return {
        **scope, "number": "1", "letter_id": revision.letter_id, "revision_id": revision.id, "since": revision.id,
        "round_id": round_.id,
    }  # fmt: skip


# --- crawling --------------------------------------------------------------------------------------


def list_paths(site: CanarySite, method: str = "GET") -> set[str]:
    """Return every route's path for the test data, with an unknown ID where no such object exists."""
    adapter = site.app.url_map.bind("localhost")
    return {
        adapter.build(rule.endpoint, _values(rule, {**params, "kind": kind}))
        for rule in site.app.url_map.iter_rules()
        if method in (rule.methods or ()) and rule.endpoint not in {"static", *BY_TOKEN}
        for params in site.places
        for kind in (("csv", "xlsx", "json", "txt") if "kind" in rule.arguments else ("",))
    }


def _values(rule: Rule, url_values: Mapping[str, str]) -> dict[str, str | int]:
    values = {part: url_values.get(part, "0" * 32) for part in rule.arguments}
    return {part: int(text[:4]) if f"int:{part}" in rule.rule else text for part, text in values.items()}


def canaries_in_response(response: TestResponse) -> set[str]:
    """Return the canaries in a response's headers and body, including inside ZIP and PDF files."""
    data = response.data
    if data.startswith(b"PK"):
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            data = b"\n".join(archive.read(name) for name in archive.namelist())
    if data.startswith(b"%PDF"):
        data = extract_pdf_text(data).encode()
    return canaries_in_text(f"{response.headers} {data.decode('utf-8', 'ignore')}")


def canaries_in_text(text: str) -> set[str]:
    return {item for item in ALL if item in text.casefold()}


def crawl(site: CanarySite, client: ValidatingClient, *, works_only: bool = False) -> dict[str, set[str]]:
    """Return the canaries found at each path. *works_only* limits the crawl to the works pages."""
    found = {}
    for path in list_paths(site):
        if not works_only or "/works" in path or "/work/" in path:
            found[path] = canaries_in_response(client.get(path))
    for params in site.places:
        home = f"/campaigns/{params['campaign_id']}/works"
        for path in (f"{home}?q={SEARCHED}", f"/search?q={SEARCHED}", f"/search/suggest?q={SEARCHED}"):
            found[path] = canaries_in_response(client.get(path))
    return found


def union_of(found: Mapping[str, set[str]]) -> set[str]:
    return set().union(*found.values())


@pytest.mark.integration
def test_owner_and_staff_see_exactly_their_permitted_canaries(site: CanarySite) -> None:
    """This is the control: it shows that the crawl can detect a canary."""
    with db.get_database().read.connect() as connection:
        assert "canarybroken" in connection.scalar(sa.text("SELECT cells FROM works_to_mend"))
    seen = union_of(crawl(site, site.owner, works_only=True))
    assert seen | {"canarybroken"} == ALL - STAFF_ONLY
    assert union_of(crawl(site, site.staff, works_only=True)) == ALL - DRAFT


@pytest.mark.integration
@pytest.mark.parametrize("who", ["other", "stranger", "anonymous"])
def test_no_page_leaks_works_data_to_other_users(
    site: CanarySite, who: str, caplog: pytest.LogCaptureFixture
) -> None:
    client = site.app.test_client() if who == "anonymous" else getattr(site, who)
    caplog.set_level(logging.INFO)
    found = crawl(site, client)
    assert len(found) > 120
    if who == "other":
        assert MIST.title in client.get(f"/campaigns/{site.scenario.campaign_id}/works").text  # its own list
    assert {path: leaked for path, leaked in found.items() if leaked} == {}
    assert canaries_in_text("\n".join(map(repr, (vars(item) for item in caplog.records)))) == set()


@pytest.mark.integration
def test_post_responses_leak_no_works_data_to_other_member(site: CanarySite) -> None:
    """Post to every URL that changes or exports the owner's list."""
    found = {}
    for path in list_paths(site, "POST"):
        if "/works" in path or "/work/" in path:
            response = site.other.post(
                path, data={"csrf_token": _get_csrf_token(site), "version": "1", "key": "x"}
            )
            found[path] = canaries_in_response(response)
            assert response.status_code != 400, path  # the CSRF token was accepted
    assert len(found) > 20
    assert union_of(found) == set()


def _get_csrf_token(site: CanarySite) -> str:
    home = f"/campaigns/{site.places[0]['campaign_id']}/works/rows/new"
    return (
        site.other.get(home).text.partition('name="csrf_token"')[2].partition('value="')[2].partition('"')[0]
    )


@pytest.mark.variation
def test_email_to_other_users_leaks_no_works_data(site: CanarySite) -> None:
    with db.get_database().read.connect() as connection:
        query = sa.text("SELECT email FROM person WHERE id = :id")
        owner_email = connection.scalar(query, {"id": site.scenario.one.person_id})
    mails: dict[bool, list[str]] = {True: [], False: []}
    for path in site.app.extensions["rensho-settings"].outbox_dir.glob("*.eml"):
        message = email.message_from_bytes(path.read_bytes(), policy=email.policy.default)
        body = message.get_body(("plain",))
        assert body is not None
        to_owner = f"To: @{owner_email}".encode() in path.read_bytes()  # the test address is not parseable
        mails[to_owner].append(f"{message['Subject']} {body.get_content()}")
    assert canaries_in_text(" ".join(mails[True])) == {"canaryreason"}
    assert mails[False]
    assert canaries_in_text(" ".join(mails[False])) == set()


def test_audit_log_leaks_no_works_data(site: CanarySite) -> None:
    """Check entries, proofs and tiles. Even staff-only content has digests instead of text."""
    system: Actor = system_actor(datetime.now(UTC))
    db.run(log.sign_checkpoint, system, key=site.app.extensions["rensho-log-key"])
    found = {
        path: canaries_in_text(data.decode("utf-8", "ignore"))
        for path, data in served(site.app, db.get_database())
    }
    assert len(found) > 20
    assert union_of(found) == set()
    with db.get_database().read.connect() as connection:
        contents = connection.scalars(
            sa.text("SELECT content FROM log_entry WHERE content IS NOT NULL")
        ).all()
    assert any("works:list:returned" in text for text in contents)
    assert union_of({text: canaries_in_text(text) for text in contents}) == set()


@pytest.mark.integration
def test_signing_page_shows_submission_number_digest_and_counts(site: CanarySite) -> None:
    params = site.places[-1]
    scope = {name: params[name] for name in ("campaign_id", "member_id")}
    submission = db.read(lambda session, _actor: get_latest_submission(session, **scope), site.scenario.one)
    html = site.owner.get(f"/rounds/{params['round_id']}/sign").text
    text = " ".join(text_of(page(html)).split())
    assert submission is not None
    assert f"Submission {submission.number}" in text
    assert "1 work may be listed publicly. 1 work is for the recipients only." in text
    assert "Your list has 2 works." in text
    assert f'value="{submission.digest}"' in html
