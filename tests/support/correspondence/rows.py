"""The rows of a sealed letter in a campaign that two members joined and one declined, and steps on it."""

import io
import zipfile
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

import pytest
from flask import Flask

from portal import db
from portal.core.actor import Actor
from portal.core.digest import digest_bytes
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.correspondence import service
from portal.correspondence.file_sharing import set_file_shared
from portal.correspondence.response_sharing import share_response
from portal.letters.models import Issue
from tests.support.actors import make_actor
from tests.support.rows import insert, insert_actors, insert_campaign, update
from tests.support.scenario import SignoffScenario

AT = datetime(2026, 12, 1, 9, tzinfo=UTC)
ALL_STAFF = (Role.case_manager, Role.counsel, Role.officer, Role.auditor, Role.administrator)
SEALED = {"addressee": b"%PDF for the addressee", "public": b"%PDF for the public"}
PROJECTION = {
    "reference": "ABC-2026-0001",
    "layout": 3,
    "date": "2026-12-01",
    "rehearsal": False,
    "log": {"origin": "log.creators.example", "vkey": "log.creators.example+2f3a91c4+AQID"},
    "languages": ["en", "ja"],
    "association": {"names": {"en": "Fictional Creators Association", "ja": "架空創作者協会"}},
    "addressee": {"names": {"en": "Prompt Pictures Inc."}},
    "subject": {"en": "Your video model", "ja": "動画生成モデルについて"},
    "order": {"sentence": {"en": "In the order of the reading.", "ja": "五十音順。"}},
    "signatories": {
        "total": 36,
        "named": [{"position": 1, "names": {"ja": "株式会社髙橋映像", "en": "Takahashi Eizo Inc."}}],
    },
    "sections": {
        language: [
            {
                "id": "demands",
                "heading": "",
                "blocks": [
                    {"id": "d1", "kind": "demand", "number": 1, "text": stop, "deadline": "2026-12-18"},
                    {"id": "d2", "kind": "demand", "number": 2, "text": explain, "deadline": None},
                ],
            }
        ]
        for language, stop, explain in (
            ("en", "Stop.", "Explain."),
            ("ja", "停止すること。", "説明すること。"),
        )
    },
}


@dataclass(frozen=True)
class CorrespondenceFixture:
    """The IDs of the fixture's rows, and its actors."""

    campaign_id: str
    issue_id: str
    reserved_id: str
    staff: Actor
    one: Actor
    other: Actor
    declined: Actor
    stranger: Actor

    def later(self, actor: Actor, **delta: float) -> Actor:
        """Return *actor* with its time advanced by *delta* and a fresh step-up proof."""
        return SignoffScenario.at(actor, actor.at + timedelta(**delta))


@pytest.fixture
def correspondence_rows(database: db.Database) -> CorrespondenceFixture:
    return create_correspondence_fixture()


def create_correspondence_fixture() -> CorrespondenceFixture:
    member_ids = [new_id() for _ in range(4)]
    actors = [
        make_actor(Role.signatory, Role.contributor, member_id=member_id, at=AT) for member_id in member_ids
    ]
    fixture = CorrespondenceFixture(new_id(), new_id(), new_id(), make_actor(*ALL_STAFF, at=AT), *actors)
    insert_actors(fixture.staff, *actors)
    states = dict(zip(member_ids, ("joined", "joined", "declined"), strict=False))
    insert_campaign(fixture.campaign_id, states, title={"en": "Case"}, addressee=PROJECTION["addressee"])
    with db.transaction() as session:
        for number, (issue_id, state) in enumerate(
            {fixture.issue_id: "sealed", fixture.reserved_id: "reserved"}.items()
        ):
            ids = {"campaign_id": fixture.campaign_id, "letter_id": new_id(), "round_id": new_id()}
            insert(session, "letter", id=ids["letter_id"], campaign_id=fixture.campaign_id, number=number)
            insert(session, "round", id=ids["round_id"])
            for member in member_ids[:2]:
                insert(session, "roll_entry", round_id=ids["round_id"], member_id=member)
            insert(
                session,
                "letter_issue",
                id=issue_id,
                state=state,
                reference=f"ABC-2026-{number + 1:04}",
                **ids,
            )
        for edition, data in SEALED.items():
            content = {"projection": {**PROJECTION, "edition": edition}, "file_digest": digest_bytes(data)}
            insert(session, "letter_edition", issue_id=fixture.issue_id, edition=edition, **content)
    return fixture


def unpacked(response) -> dict[str, bytes]:
    """Return the files of a ZIP response by name."""
    with zipfile.ZipFile(io.BytesIO(response.data)) as archive:
        return {name: archive.read(name) for name in archive.namelist()}


def publish(
    app: Flask, scenario: CorrespondenceFixture, state: str = "published", reason: str | None = None
) -> None:
    app.extensions["rensho-installation"].files.put(SEALED["public"])
    published_at = datetime(2026, 12, 1, tzinfo=UTC)
    update(Issue, Issue.id == scenario.issue_id, state=state, published_at=published_at, end_reason=reason)


def share_file(staff, entry_id, file):
    db.run(set_file_shared, staff, entry_id=entry_id, digest=file.digest, is_shared=True, text="Words.")


def record_shared_response(session, actor, **values):
    """Record a response, and share it without its file."""
    response = service.record_response(session, actor, **values)
    share_response(session, actor, response_id=response.id)
    return service.get_response(session, actor, response_id=response.id)
