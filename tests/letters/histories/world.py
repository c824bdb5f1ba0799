"""The association, companies and campaign with which every history starts."""

from dataclasses import dataclass

from sqlalchemy.orm import Session

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.participation import answer_invitation, invite_members
from portal.core.actor import Actor, system_actor
from portal.members.registry.service import create_member
from portal.members.registry.validation import MemberRow
from portal.works.fields.work import WorkKind, WorkRow
from portal.works.lists.service import replace_rows
from portal.works.submissions.service import submit_list
from tests.signoffs.histories.base import add_user
from tests.support.db_snapshots import fill_or_restore
from tests.support.scenario import AT, build_scenario


@dataclass(frozen=True)
class Company:
    """A company's names without their legal form, and its works. No name or title contains another."""

    english: str
    japanese: str
    titles: tuple[str, ...]

    @property
    def names(self) -> dict[str, str]:
        return {"en": f"{self.english} Co., Ltd.", "ja": f"株式会社{self.japanese}"}


COMPANIES = (
    Company("Aoba Animation", "青葉動画", ("Harbour Witch", "Paper Comet", "Lantern Road")),
    Company("Kazahaya Games", "風早遊戯", ("Starfall Odyssey", "Iron Orchard", "Velvet Circuit")),
    Company("Momiji Records", "紅葉音盤", ("Amber Chorus", "Ninth Tide", "Glass Sparrow")),
    Company("Tsubaki Pictures", "椿山映画", ("Winter Ferry", "Copper Moon", "Salt Meadow")),
    Company("Hibari Books", "雲雀書房", ("Fox Almanac", "Quiet Volcano", "Indigo Stairs")),
)
JOINED = 4
"""How many companies are registered, have joined and have submitted their first two works at the start."""
TITLE = {"en": "Fable Video"}
ADDRESSEE = {"names": {"en": "Example Motion Labs, Inc."}, "address": {"en": ["100 Invention Way"]}}


@dataclass(frozen=True)
class World:
    """Two staff users, an officer, each registered company's signatory, and their campaign."""

    staff: Actor
    colleague: Actor
    officer: Actor
    signatories: tuple[Actor, ...]
    campaign_id: str


def make_world() -> World:
    """Load the starting data into the current database. It is built once per run and then copied."""
    return fill_or_restore(("letter histories",), _build_world)


def _build_world() -> World:
    scenario = build_scenario(0, 1)
    staff = scenario.staff
    colleague = db.run(add_user, system_actor(AT), None, "Sato Jiro", "en")
    signatories = tuple(db.run(register_company, staff, company) for company in COMPANIES[:JOINED])
    campaign = db.run(campaigns.create_campaign, staff, title=TITLE, addressee=ADDRESSEE, summary=TITLE)
    for company, signatory in zip(COMPANIES[:JOINED], signatories, strict=False):
        scope = {"campaign_id": campaign.id, "member_id": signatory.member_id}
        db.run(invite_members, staff, campaign_id=campaign.id, member_ids=[signatory.member_id])
        db.run(answer_invitation, signatory, join=True, **scope)
        db.run(replace_rows, signatory, rows=build_rows(company.titles[:2]), **scope)
        db.run(submit_list, signatory, consent="public", **scope)
    return World(staff, colleague, scenario.officers[0], signatories, campaign.id)


def register_company(session: Session, actor: Actor, company: Company) -> Actor:
    """Add a company to the registry and return its signatory."""
    slug = company.english.lower().replace(" ", "-")
    row = MemberRow(
        names=company.names,
        reading="カイシャ",
        category="animation",
        slug=slug,
        contact_email=f"legal@{slug}.example",
    )
    return add_user(session, actor, create_member(session, actor, row=row).id, "Sato Jiro", "en")


def build_rows(titles) -> list[WorkRow]:
    return [WorkRow(title, kind=WorkKind.tv, published="2020") for title in titles]
