"""Build an association of any size with an open and a published letter, through the use cases."""

import pickle
import random
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Final

import sqlalchemy as sa
from flask import Flask

from portal import db
from portal.campaigns.participation import answer_invitation
from portal.core.actor import system_actor
from portal.core.assurance import Assurance
from portal.correspondence.escalation.press import suggest_press_text
from portal.drafting.imports.reader import import_text
from portal.letters import service as letters
from portal.letters.press_text import save_press_text
from portal.members.invitations.signers import Invitee
from portal.rehearsal import scenario
from portal.sending import service as sending
from portal.sending.drafts import create_letter
from portal.sending.signers import Signer
from portal.signoffs import service as signoffs
from portal.signoffs.dto import RoundView
from portal.signoffs.requests import service as requests
from portal.signoffs.requests.links import create_link
from portal.signoffs.requests.models import SignatureRequest
from portal.works.claims.open_count import refresh_claim_counts
from tests.bench.query_counter import QueryCounts, commit_unrelated_write, count_queries
from tests.faults.clients import cookie_for
from tests.faults.coalition import SECRET_KEY, Coalition, SeatedUser, acting, build_coalition, open_new_portal
from tests.support.arguments import sending_arguments
from tests.support.issuing import close_and_countersign
from tests.support.scenarios.office import LETTER
from tests.support.sessions import client_for
from tests.works.measure import KANJI

PUBLISHERS: Final = 10
"""Number of large members, such as publishers, that own nine tenths of all works."""
PAGES: Final = {
    "verify a letter": ("/verify", "anonymous"),
    "sign in": ("/sign-in", "anonymous"),
    "public page": ("{public_page}", "anonymous"),
    "signing page by link": ("{link}", "anonymous"),
    "signing page, signed in": ("/rounds/{round}/sign", "member"),
    "member home": ("/", "member"),
    "works": ("/campaigns/{campaign}/works", "member"),
    "staff home": ("/", "staff"),
    "status": ("/rounds/{round}", "staff"),
    "members": ("/members", "staff"),
}
"""The ten main pages: each one's path and visitor, by name."""
_LINK_SIGNER: Final = "signer@faults.example"


@dataclass(frozen=True)
class Size:
    """The number of members and their total number of works."""

    members: int
    works: int

    def __str__(self) -> str:
        return f"{self.members:,} members and {self.works:,} works"

    def of(self, number: int) -> int:
        """Return the number of works of the member with this index. The large members come last."""
        large = min(PUBLISHERS, self.members // 2)
        per_large = self.works * 9 // 10 // large
        if number >= self.members - large:
            return per_large
        per_small, remainder = divmod(self.works - large * per_large, self.members - large)
        return per_small + (number < remainder)

    def listed(self, number: int) -> str:
        """Return a member's works list as CSV. One work in a thousand is also in an adjacent member's."""
        generator = random.Random(number)
        titles = (
            f"共同製作{number // 2}の{index}"
            if index % 1_000 == 99
            else "".join(generator.choices(KANJI, k=8))
            for index in range(self.of(number))
        )
        return "作品名,種別,発表年,地域\n" + "".join(
            f"{title},漫画,{1980 + index % 45},JP\n" for index, title in enumerate(titles)
        )


SMALL, LARGEST, TRIAL = Size(36, 2_000), Size(2_000, 1_000_000), Size(4, 40)


def settings(folder: Path, size: Size) -> dict[str, str]:
    """Return the environment variables of the installation of this size in *folder*."""
    return {"RENSHO_DATA": str(folder / f"association-{size.members}"), "RENSHO_SECRET_KEY": SECRET_KEY}


@dataclass(frozen=True)
class Association:
    """A coalition, with the paths of a personal link to its open letter and of its published letter."""

    coalition: Coalition
    link: str
    public_page: str


@contextmanager
def open_installation(folder: Path, size: Size) -> Iterator[tuple[Flask, Association]]:
    """Open the installation, creating it if necessary. The largest takes minutes to create."""
    cache_file = Path(settings(folder, size)["RENSHO_DATA"], "association.pickle")
    cache_file.parent.mkdir(exist_ok=True)
    with open_new_portal(cache_file.parent) as app:
        if not cache_file.exists():
            cache_file.write_bytes(pickle.dumps(_build_association(app, size)))
        refresh_claim_counts(system_actor(datetime.now(UTC)))  # As the worker does within 30 seconds.
        yield app, pickle.loads(cache_file.read_bytes())


def _build_association(app: Flask, size: Size) -> Association:
    """Create an association with two letters. Half have signed the one with works, and all the other."""
    coalition = build_coalition(app, companies=size.members, works=size.listed, assurance=Assurance.standard)
    link = _request_signatures(coalition)
    for signatory in coalition.signatories[: size.members // 2]:
        scenario.approve_round(acting(signatory), coalition.vote)
    return Association(coalition, link, publish_letter(app, coalition))


def _request_signatures(coalition: Coalition) -> str:
    """Ask every member to sign. Return the link of a large member's signer, who has no account."""
    invitees = [Invitee(user.member_id, "Signatory", user.email, "en", "") for user in coalition.signatories]
    invitees[-2] = replace(invitees[-2], email=_LINK_SIGNER)
    staff = acting(coalition.staff)
    db.run(requests.request_signatures, staff, round_id=coalition.vote, invitees=invitees)
    request = sa.select(SignatureRequest).where(SignatureRequest.member_id == invitees[-2].member_id)
    return db.run(
        lambda session, actor: create_link(session, actor, session.scalars(request).one())[1], staff
    )


def send_letter(coalition: Coalition, signers: list[Signer]) -> RoundView:
    """Send a short letter without works for signature."""
    staff, imported = acting(coalition.staff), import_text(LETTER, markdown=True)
    letter = db.run(create_letter, staff, addressee={"names": {"en": "Ministry"}}, imported=imported)
    terms = sending_arguments(rule="unanimity", deadline=staff.at + timedelta(days=7))
    return db.run(sending.send_for_signature, staff, letter_id=letter.id, signers=signers, **terms)


def publish_letter(app: Flask, coalition: Coalition) -> str:
    """Have every member sign a letter, and publish it with a press statement. Return its path."""
    signers = [
        Signer("", "Signatory", user.email, member_id=user.member_id) for user in coalition.signatories
    ]
    round_ = send_letter(coalition, signers)
    for signatory in coalition.signatories:
        actor = acting(signatory)
        db.run(answer_invitation, actor, campaign_id=round_.campaign_id, member_id=actor.member_id, join=True)
        scenario.approve_round(actor, round_.id)
    close_and_countersign(round_, acting(coalition.staff), acting(coalition.officer))
    issue = scenario.seal_letter(
        acting(coalition.staff), round_.letter_id, app.extensions["rensho-installation"]
    )
    db.run(letters.publish_issue, acting(coalition.staff), issue_id=issue.id, confirmed=True)
    page = db.fetch(letters.get_public_letter, issue.reference)
    statement = replace(db.fetch(suggest_press_text, page, False), is_public=True)
    db.run(save_press_text, acting(coalition.staff), issue_id=issue.id, press=statement)
    return f"/letters/{issue.reference}"


def list_pages(association: Association) -> dict[str, tuple[str, SeatedUser | None]]:
    """Return the path and user of each of `PAGES`. The members are large and have not answered."""
    coalition = association.coalition
    values = {
        "campaign": db.fetch(signoffs.get_round_unchecked, coalition.vote).campaign_id,
        "round": coalition.vote,
        "link": association.link,
        "public_page": association.public_page,
    }
    users = {"anonymous": None, "staff": coalition.staff, "member": coalition.signatories[-1]}
    return {name: (path.format_map(values), users[user]) for name, (path, user) in PAGES.items()}


def list_visits(app: Flask, association: Association) -> dict[str, tuple[str, str]]:
    """Return the path and the Cookie header of each of `PAGES`."""
    pages = list_pages(association).items()
    return {name: (path, f"rensho={cookie_for(app, user)}" if user else "") for name, (path, user) in pages}


def count_page_queries(app: Flask, association: Association) -> dict[str, QueryCounts]:
    """Return the queries that each main page runs directly after a write."""
    counts = {}
    for name, (path, user) in list_pages(association).items():
        client = client_for(app, user.person_id, user.seat_id) if user else app.test_client()
        client.get(path)
        commit_unrelated_write(db.get_database())
        with count_queries() as counts[name]:
            assert client.get(path).status_code == 200, path
    return counts
