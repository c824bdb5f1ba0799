"""A test campaign with two participants, an invited member and an uninvited one, and helpers."""

import io
from dataclasses import dataclass, replace

import pytest
from sqlalchemy.orm import Session

from portal import db
from portal.core.actor import Actor
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.works.claims import derivation, service
from portal.works.dto import ListView, SubmissionView, WorkClaim
from portal.works.fields.work import WorkKind, WorkRow
from portal.works.lists.service import get_draft_works, get_works_list, replace_rows
from portal.works.lists.uploads import get_upload_preview
from portal.works.submissions.service import submit_list
from tests.support.actors import make_actor
from tests.support.app import client_with_new_seat
from tests.support.client import hidden_fields, read_token, require_status, submit
from tests.support.factories import AT
from tests.support.html_checks import page, text_of
from tests.support.rows import insert_actors, insert_campaign

MEMBER_ROLES = (Role.signatory, Role.manager, Role.contributor)
MIST = WorkRow("霧の灯台守", title_en="Keeper of the Misty Light", kind=WorkKind.tv, published="2014-10")
ROCKET = WorkRow("潮騒ロケット", kind=WorkKind.tv, published="2021")


def with_urls(*rows: WorkRow) -> list[WorkRow]:
    """Give each row a URL by its position, so that two lists share more than titles."""
    return [replace(row, url=f"https://works.example/{number}") for number, row in enumerate(rows)]


@dataclass(frozen=True)
class WorksScenario:
    """The actors of a works test.

    ``one`` and ``other`` have joined, ``asked`` has not answered its invitation, and ``stranger`` was
    never invited.
    """

    campaign_id: str
    one: Actor
    other: Actor
    asked: Actor
    stranger: Actor
    staff: Actor

    def scope(self, actor: Actor) -> dict[str, str]:
        return {"campaign_id": self.campaign_id, "member_id": actor.member_id or ""}

    def fill(self, actor: Actor, *rows: WorkRow, **kw) -> int:
        """Replace the member's draft list with *rows*, or append them if ``add=True``."""
        return db.run(replace_rows, actor, **self.scope(actor), rows=rows, **kw)

    def submit(self, actor: Actor, consent="public", **kw) -> SubmissionView:
        return db.run(submit_list, actor, **self.scope(actor), consent=consent, **kw)

    def list(self, actor: Actor) -> ListView:
        return db.read(get_works_list, actor, **self.scope(actor))

    def submit_works(self, actor: Actor, *rows: WorkRow, **kw) -> SubmissionView:
        self.fill(actor, *rows)
        return self.submit(actor, **kw)


def make_works_scenario() -> WorksScenario:
    members = [new_id() for _ in range(4)]
    actors = [make_actor(*MEMBER_ROLES, member_id=member_id, at=AT) for member_id in members]
    scenario = WorksScenario(new_id(), *actors, make_actor(Role.case_manager, at=AT))
    insert_actors(*actors, scenario.staff)
    states = dict(zip(members, ("joined", "joined", "invited"), strict=False))
    insert_campaign(scenario.campaign_id, states, title={"en": "Case", "ja": "案件"}, order_rule="gojuon")
    return scenario


@pytest.fixture
def all_public(monkeypatch):
    """Treat every member as having signed publicly. `test_shared_works.py` has real signatures."""
    choice = {"naming": "public", "listing": "public"}
    monkeypatch.setattr(
        derivation, "load_choices", lambda _session, _campaign, ids: dict.fromkeys(ids, choice)
    )


@pytest.fixture
def works_scenario(database) -> WorksScenario:
    return make_works_scenario()


def list_matches(session: Session, _actor: Actor, *, campaign_id: str, member_id: str) -> list[WorkClaim]:
    """Return the claims for which `answer_claims` accepts the member's answer, as staff see them."""
    derived = service.derive_member_claims(session, campaign_id, member_id)
    return list(service._get_member_claims(session, derived, member_id).values())


class WorksListPage:
    """The works list pages, as the scenario's first member uses them."""

    def __init__(self, app, scenario) -> None:
        self.scenario, self.client, self.home = (
            scenario,
            client_with_new_seat(app, scenario.one),
            f"/campaigns/{scenario.campaign_id}/works",
        )

    def page_text(self, path=""):
        return text_of(page(require_status(self.client.get(self.home + path), 200).text))

    def upload(self, data: bytes, name="works.csv"):
        return submit(self.client, f"{self.home}/upload", on=self.home, file=(io.BytesIO(data), name))

    def post_preview(self, path: str, **fields):
        preview = self.client.get(f"{self.home}/preview").text
        hidden = {"csrf_token": read_token(preview), "shown": hidden_fields(preview)["shown"]}
        return self.client.post(self.home + path, data=hidden | fields)

    def works(self):
        return [
            (row.title, row.published) for row in db.read(get_draft_works, self.scenario.one, **self.scope())
        ]

    def version(self) -> str:
        return str(self.scenario.list(self.scenario.one).version)

    def scope(self):
        return self.scenario.scope(self.scenario.one)

    def preview(self):
        return db.read(get_upload_preview, self.scenario.one, **self.scope())
