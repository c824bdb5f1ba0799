"""A member's private comments and proposals reach no other member (invariant 6).

One member writes canary strings in every kind of comment and proposal. Another participant, a
non-participant and an anonymous user then request every URL and submit the discussion forms. Email and
the audit log are searched too.
"""

import email
import email.policy
import io
import zipfile
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.document.edits import ChangeKind, TextChange
from portal.drafting import visibility
from portal.drafting.discussion import comments, decisions, policy, proposals
from portal.drafting.visibility import Audience, SharingMode
from tests.support.actors import make_actor
from tests.support.app import client_of, client_with_new_seat, create_test_app
from tests.support.databases import use_sqlite_copy
from tests.support.drafting.discussion import (
    get_latest_revision,
    get_passage,
    get_signatory,
    post_comment,
    set_sharing,
)
from tests.support.pdf.poppler import extract_pdf_text
from tests.support.rows import insert
from tests.support.scenario import DUE, LATER, build_scenario
from tools.access_docs import BY_TOKEN

TO_STAFF = {"canarycomment", "canaryproposal", "canarywhy", "canaryfile", "canaryquestion"}
UNAPPROVED = {"canarywaiting", "canarykept", "canaryreason", "canaryheld"}
WITHDRAWN = {"canarywithdrawn"}
FROM_STAFF = {"canaryanswer", "canarydeclined"}
NOTES = {"canarynote"}
ALL = TO_STAFF | UNAPPROVED | WITHDRAWN | FROM_STAFF | NOTES
FOR_ALL = "A word for everybody."


class CanaryApp:
    """An application with planted canaries, and a client for each kind of user."""

    def __init__(self, app):
        self.app = app
        self.scenario = build_scenario(2, at=datetime.now(UTC) - timedelta(minutes=5))
        set_sharing(self.scenario, SharingMode.moderated, named=True)
        self.url_values = {"campaign_id": self.scenario.campaign_id, "letter_id": self.scenario.letter_id}
        self.plant_canaries()
        self.scenario.publish("Other words.", lambda _code, text: text.replace(DUE, LATER))
        self.url_values |= {
            "revision_id": get_latest_revision(self.scenario).id,
            "member_id": self.scenario.member_ids[0],
        }
        self.url_values["round_id"] = self.scenario.open(deadline=datetime.now(UTC) + timedelta(days=14)).id
        self.owner, self.other = (client_of(app, get_signatory(self.scenario, n)) for n in (0, 1))
        self.staff = client_of(app, self.scenario.staff)
        self.stranger = client_with_new_seat(app, create_outsider())

    def plant_canaries(self):
        """Create comments and proposals of every kind, and staff's responses to them."""
        scenario, author, everybody = self.scenario, get_signatory(self.scenario), Audience.participants
        (place, passage), first = get_passage(scenario), get_latest_revision(scenario)
        private = post_comment(scenario, author, "canarycomment")
        post_comment(scenario, scenario.staff, "canaryanswer", answers=private.id, audience=everybody)
        post_comment(scenario, scenario.staff, "canarynote", answers=private.id)
        post_comment(scenario, author, "canarywaiting", audience=everybody)
        rejected, shared, withdrawn = (
            post_comment(scenario, author, text, audience=everybody)
            for text in ("canarykept", FOR_ALL, "canarywithdrawn")
        )
        post_comment(
            scenario, author, "canaryheld: we should all charge the same licence fee", audience=everybody
        )
        for comment in (shared, withdrawn):
            db.run(comments.moderate_comment, scenario.staff, comment_id=comment.id, let=True)
        db.run(
            comments.moderate_comment,
            scenario.staff,
            comment_id=rejected.id,
            let=False,
            reason="canaryreason",
        )
        db.run(comments.withdraw_comment, author, comment_id=withdrawn.id)
        post_comment(scenario, author, "canaryquestion", answers=shared.id)
        (proposal,) = db.run(
            proposals.create_proposals,
            author,
            revision_id=first.id,
            language="en",
            reason="canarywhy",
            audience=Audience.staff,
            changes=[
                TextChange(
                    ChangeKind.reword, place, start=len(passage), end=len(passage), text=" canaryproposal"
                )
            ],
            source="canaryfile.docx",
        )
        db.run(decisions.decline_proposal, scenario.staff, proposal_id=proposal.id, reason="canarydeclined")
        self.url_values |= {"comment_id": private.id, "proposal_id": proposal.id, "since": first.id}
        self.url_values |= {"section_id": place[0], "block_id": place[1], "code": "en"}

    def list_urls(self, method="GET"):
        """Return the URL of every route that accepts *method*, using the planted objects' ids."""
        adapter = self.app.url_map.bind("localhost")
        return {
            adapter.build(
                rule.endpoint,
                {
                    part: 1 if f"int:{part}" in rule.rule else self.url_values.get(part, "0" * 32)
                    for part in rule.arguments
                },
            )
            for rule in self.app.url_map.iter_rules()
            if method in rule.methods and rule.endpoint not in {"static", *BY_TOKEN}
        }


def create_outsider():
    """Create a user whose member does not take part in the campaign."""
    person, company = new_id(), new_id()

    def insert_rows(session, _actor):
        insert(session, "member", id=company, names={"en": "Stranger, Inc."})
        insert(
            session,
            "person",
            id=person,
            email="stranger@example.example",
            email_key="stranger@example.example",
        )

    actor = make_actor(Role.signatory, Role.manager, member_id=company, person_id=person)
    db.run(insert_rows, actor)
    return actor


@pytest.fixture(scope="module")
def planted(tmp_path_factory, sqlite_template):
    folder = tmp_path_factory.mktemp("said")
    with use_sqlite_copy(sqlite_template, folder):
        app = create_test_app(folder)
        yield CanaryApp(app)


def find_canaries_in_response(response):
    """Return the canaries in a response's headers and body, including ZIP and PDF content."""
    data = response.data
    if data.startswith(b"PK"):
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            data = b"\n".join(archive.read(name) for name in archive.namelist())
    text = extract_pdf_text(data) if data.startswith(b"%PDF") else data.decode("utf-8", "ignore")
    return find_canaries(f"{response.headers} {text}")


def find_canaries(text):
    return {canary for canary in ALL if canary in text.casefold()}


def crawl_for_canaries(planted, client):
    leaks = {url: find_canaries_in_response(client.get(url)) for url in planted.list_urls()}
    for url in ("/search?q=canary", "/search/suggest?q=canary"):
        leaks[url] = {canary for canary in find_canaries_in_response(client.get(url)) if canary != "canary"}
    return leaks


@pytest.mark.integration
def test_staff_and_author_can_see_canaries(planted):
    """Positive control: the search detects canaries."""
    drafts = [url for url in planted.list_urls() if "/drafts/" in url or "/revisions/" in url]
    assert set().union(*(find_canaries_in_response(planted.staff.get(url)) for url in drafts)) == ALL
    assert set().union(*(find_canaries_in_response(planted.owner.get(url)) for url in drafts)) == ALL - NOTES


@pytest.mark.integration
@pytest.mark.parametrize("who", ["other", "stranger", "anonymous"])
def test_no_page_leaks_private_comments_to_other_users(planted, who):
    client = planted.app.test_client() if who == "anonymous" else getattr(planted, who)
    leaks = crawl_for_canaries(planted, client)
    assert len(leaks) > 100
    assert {url: leaked for url, leaked in leaks.items() if leaked} == {}
    response = client.get(f"/drafts/{planted.url_values['letter_id']}/comments")
    assert (FOR_ALL in response.text) == (who == "other")


def test_canary_leaks_when_visibility_filter_is_disabled(planted, monkeypatch):
    monkeypatch.setattr(
        policy, "filter_readable_ids", lambda items, _reader, _when: frozenset(item.id for item in items)
    )
    leaked = find_canaries_in_response(
        planted.other.get(f"/drafts/{planted.url_values['letter_id']}/comments")
    )
    assert "canarycomment" in leaked
    assert visibility.filter_readable_ids([], "", SharingMode.nobody) == frozenset()


@pytest.mark.integration
def test_no_form_response_leaks_private_comments(planted):
    page = planted.other.get(f"/revisions/{planted.url_values['revision_id']}").text
    token = page.partition('name="csrf_token"')[2].partition('value="')[2].partition('"')[0]
    leaks = {}
    for url in planted.list_urls("POST"):
        if any(part in url for part in ("/comments", "/proposals", "/drafts/", "/revisions/")):
            leaks[url] = find_canaries_in_response(
                planted.other.post(url, data={"csrf_token": token, "text": "Mine."})
            )
    assert len(leaks) > 10
    assert set().union(*leaks.values()) == set()


@pytest.mark.variation
def test_no_email_leaks_private_comments_to_other_users(planted):
    planted.app.extensions["rensho-worker"]().drain(datetime.now(UTC))
    with db.get_database().read.connect() as connection:
        query = sa.text("SELECT email FROM person WHERE id = :id")
        author_email = connection.scalar(query, {"id": get_signatory(planted.scenario).person_id})
    mails = {True: "", False: ""}
    for path in planted.app.extensions["rensho-settings"].outbox_dir.glob("*.eml"):
        message = email.message_from_bytes(path.read_bytes(), policy=email.policy.default)
        mails[f"To: {author_email}" in path.read_text()] += (
            f"{message['Subject']} {message.get_body(('plain',)).get_content()}"
        )
    assert find_canaries(mails[True]) == FROM_STAFF | {"canaryreason", "canaryproposal"}
    assert mails[False]
    assert find_canaries(mails[False]) == set()


@pytest.mark.variation
def test_audit_log_contains_no_comment_text(planted):
    with db.get_database().read.connect() as connection:
        content = " ".join(
            connection.scalars(sa.text("SELECT content FROM log_entry WHERE content IS NOT NULL"))
        )
    assert "drafting:comment:written" in content
    assert find_canaries(content) == set()
