"""What a member writes to the secretariat reaches no other member (invariant 6): canaries, looked for everywhere.

One member comments and proposes in every way there is. Another member of the same campaign, a stranger and
somebody who is not signed in then open every address, send every form, and read their mail and the log.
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
from portal.drafting import visibility
from portal.drafting.discussion import comments, policy, proposals
from portal.drafting.text.edits import ChangeKind, TextChange
from portal.drafting.visibility import Audience, SharingMode
from tests.application.rows import insert
from tests.application.small_app import client_of, client_with_new_seat, small_app
from tests.conftest import make_act
from tests.drafting.discussion.test_comments import allow, block, latest, member, say_something
from tests.lib.pdf.poppler import extract_pdf_text
from tests.signoffs.stage import DUE, LATER, build_scenario
from tools.access_docs import BY_TOKEN

TO_STAFF = {"canarycomment", "canaryproposal", "canarywhy", "canaryfile", "canaryquestion"}
NOT_YET = {"canarywaiting", "canarykept", "canaryreason", "canaryheld"}
WITHDRAWN = {"canarywithdrawn"}
FROM_STAFF = {"canaryanswer", "canarydeclined"}
NOTES = {"canarynote"}
ALL = TO_STAFF | NOT_YET | WITHDRAWN | FROM_STAFF | NOTES
FOR_ALL = "A word for everybody."


class Planted:
    """An application in which everything was said, and who looks for it."""

    def __init__(self, app):
        self.app = app
        self.stage = build_scenario(2, at=datetime.now(UTC) - timedelta(minutes=5))
        allow(self.stage, SharingMode.moderated, named=True)
        self.place = {"campaign_id": self.stage.campaign_id, "letter_id": self.stage.letter_id}
        self.said()
        self.stage.publish("Other words.", lambda _code, text: text.replace(DUE, LATER))
        self.place |= {"revision_id": latest(self.stage).id, "member_id": self.stage.member_ids[0]}
        self.place["round_id"] = self.stage.open(deadline=datetime.now(UTC) + timedelta(days=14)).id
        self.owner, self.other = (client_of(app, member(self.stage, n)) for n in (0, 1))
        self.staff = client_of(app, self.stage.staff)
        self.stranger = client_with_new_seat(app, stranger())

    def said(self):
        """Comments and proposals of every kind, and what staff did with them."""
        stage, me, everybody = self.stage, member(self.stage), Audience.participants
        (place, words), first = block(stage), latest(stage)
        private = say_something(stage, me, "canarycomment")
        say_something(stage, stage.staff, "canaryanswer", answers=private.id, audience=everybody)
        say_something(stage, stage.staff, "canarynote", answers=private.id)
        say_something(stage, me, "canarywaiting", audience=everybody)
        kept, shared, gone = (
            say_something(stage, me, text, audience=everybody)
            for text in ("canarykept", FOR_ALL, "canarywithdrawn")
        )
        say_something(stage, me, "canaryheld: we should all charge the same licence fee", audience=everybody)
        for one in (shared, gone):
            db.run(comments.moderate_comment, stage.staff, comment_id=one.id, let=True)
        db.run(comments.moderate_comment, stage.staff, comment_id=kept.id, let=False, reason="canaryreason")
        db.run(comments.withdraw_comment, me, comment_id=gone.id)
        say_something(stage, me, "canaryquestion", answers=shared.id)
        (made,) = db.run(
            proposals.create_proposals, me, revision_id=first.id, language="en", reason="canarywhy", audience=Audience.staff,
            changes=[TextChange(ChangeKind.reword, place, len(words), len(words), " canaryproposal")], source="canaryfile.docx",
        )  # fmt: skip
        db.run(proposals.decline_proposal, stage.staff, proposal_id=made.id, reason="canarydeclined")
        self.place |= {"comment_id": private.id, "proposal_id": made.id, "since": first.id}
        self.place |= {"section_id": place[0], "block_id": place[1], "code": "en"}

    def addresses(self, method="GET"):
        """Every address there is, of the things above."""
        adapter = self.app.url_map.bind("localhost")
        return {
            adapter.build(
                rule.endpoint,
                {
                    part: 1 if f"int:{part}" in rule.rule else self.place.get(part, "0" * 32)
                    for part in rule.arguments
                },
            )
            for rule in self.app.url_map.iter_rules()
            if method in rule.methods and rule.endpoint not in {"static", *BY_TOKEN}
        }


def stranger():
    """Somebody of a member that takes no part."""
    person, company = new_id(), new_id()

    def rows(session, _act):
        insert(session, "member", id=company, names={"en": "Stranger, Inc."})
        insert(
            session,
            "person",
            id=person,
            email="stranger@example.example",
            email_key="stranger@example.example",
        )

    act = make_act(Role.signatory, Role.manager, member_id=company, person_id=person)
    db.run(rows, act)
    return act


@pytest.fixture(scope="module")
def planted(tmp_path_factory, sqlite_template):
    with small_app(tmp_path_factory.mktemp("said"), sqlite_template) as app:
        yield Planted(app)


def canaries(answer):
    """Those in an answer, its head too, and in the files within it."""
    data = answer.data
    if data.startswith(b"PK"):
        with zipfile.ZipFile(io.BytesIO(data)) as archive:
            data = b"\n".join(archive.read(name) for name in archive.namelist())
    text = extract_pdf_text(data) if data.startswith(b"%PDF") else data.decode("utf-8", "ignore")
    return found_in(f"{answer.headers} {text}")


def found_in(text):
    return {one for one in ALL if one in text.casefold()}


def looked(planted, client):
    found = {address: canaries(client.get(address)) for address in planted.addresses()}
    for address in ("/search?q=canary", "/search/suggest?q=canary"):
        found[address] = {one for one in canaries(client.get(address)) if one != "canary"}
    return found


@pytest.mark.integration
def test_who_may_read_it_finds_it(planted):
    """The search can fail."""
    drafts = [one for one in planted.addresses() if "/drafts/" in one or "/revisions/" in one]
    assert set().union(*(canaries(planted.staff.get(one)) for one in drafts)) == ALL
    assert set().union(*(canaries(planted.owner.get(one)) for one in drafts)) == ALL - NOTES


@pytest.mark.integration
@pytest.mark.parametrize("who", ["other", "stranger", "anonymous"])
def test_nobody_else_finds_anything(planted, who):
    client = planted.app.test_client() if who == "anonymous" else getattr(planted, who)
    found = looked(planted, client)
    assert len(found) > 100
    assert {address: some for address, some in found.items() if some} == {}
    shown = client.get(f"/drafts/{planted.place['letter_id']}/comments")
    assert (FOR_ALL in shown.text) == (who == "other")


def test_without_the_rule_the_other_member_would_find_it(planted, monkeypatch):
    monkeypatch.setattr(
        policy, "filter_readable_ids", lambda written, _reader, _when: frozenset(one.id for one in written)
    )
    shown = canaries(planted.other.get(f"/drafts/{planted.place['letter_id']}/comments"))
    assert "canarycomment" in shown
    assert visibility.filter_readable_ids([], "", SharingMode.nobody) == frozenset()


def test_no_form_tells_anything(planted):
    page = planted.other.get(f"/revisions/{planted.place['revision_id']}").text
    token = page.partition('name="csrf_token"')[2].partition('value="')[2].partition('"')[0]
    found = {}
    for address in planted.addresses("POST"):
        if any(part in address for part in ("/comments", "/proposals", "/drafts/", "/revisions/")):
            found[address] = canaries(
                planted.other.post(address, data={"csrf_token": token, "text": "Mine."})
            )
    assert len(found) > 10
    assert set().union(*found.values()) == set()


def test_no_message_to_others_tells_anything(planted):
    planted.app.extensions["rensho-worker"]().drain(datetime.now(UTC))
    with db.get_database().read.connect() as connection:
        query = sa.text("SELECT email FROM person WHERE id = :id")
        mine = connection.scalar(query, {"id": member(planted.stage).person_id})
    mails = {True: "", False: ""}
    for path in planted.app.extensions["rensho-settings"].outbox_dir.glob("*.eml"):
        message = email.message_from_bytes(path.read_bytes(), policy=email.policy.default)
        mails[f"To: {mine}" in path.read_text()] += (
            f"{message['Subject']} {message.get_body(('plain',)).get_content()}"
        )
    assert found_in(mails[True]) == {"canaryreason", "canarydeclined"}
    assert mails[False]
    assert found_in(mails[False]) == set()


def test_the_log_tells_nothing(planted):
    with db.get_database().read.connect() as connection:
        kept = " ".join(
            connection.scalars(sa.text("SELECT content FROM log_entry WHERE content IS NOT NULL"))
        )
    assert "drafting:comment:written" in kept
    assert found_in(kept) == set()
