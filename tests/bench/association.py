"""Build an association of any size with an open vote, through the use cases, for benchmarks."""

import pickle
import random
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path
from typing import Final

import sqlalchemy as sa
from flask import Flask

from portal import db
from portal.core.actor import system_actor
from portal.rehearsal import scenario
from portal.works.claims.open_count import refresh_claim_counts
from tests.bench.query_counter import QueryCounts, commit_unrelated_write, count_queries
from tests.faults.coalition import Coalition, SeatedUser, acting, build_coalition, open_portal
from tests.support.sessions import client_for
from tests.works.measure import KANJI
from tools.lighthouse import ten_pages

PUBLISHERS: Final = 10
"""Number of large members, such as publishers, that own nine tenths of all works."""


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
        each = self.works * 9 // 10 // large
        if number >= self.members - large:
            return each
        even, rest = divmod(self.works - large * each, self.members - large)
        return even + (number < rest)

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
    return {"RENSHO_DATA": str(folder / f"association-{size.members}"), "RENSHO_SECRET_KEY": "x" * 40}


@contextmanager
def open_installation(folder: Path, size: Size) -> Iterator[tuple[Flask, Coalition]]:
    """Open the installation, creating it if necessary. The largest takes minutes to create."""
    notes = Path(settings(folder, size)["RENSHO_DATA"], "coalition.pickle")
    notes.parent.mkdir(exist_ok=True)
    with open_portal(settings(folder, size)) as app:
        db.run_migrations(db.get_database())
        if not notes.exists():
            notes.write_bytes(pickle.dumps(build_association(app, size)))
        refresh_claim_counts(system_actor(datetime.now(UTC)))  # As the worker does within 30 seconds.
        yield app, pickle.loads(notes.read_bytes())


def build_association(app: Flask, size: Size) -> Coalition:
    """Create a coalition in which every member has submitted works and the first half has approved."""
    coalition = build_coalition(app.extensions["rensho-house"], companies=size.members, works=size.listed)
    for signatory in coalition.signatories[: size.members // 2]:
        scenario.approve_round(acting(signatory), coalition.vote)
    return coalition


def pages_of(coalition: Coalition) -> dict[str, tuple[str, SeatedUser | None]]:
    """Return each main page's path and user, by name. The member is large and has not answered."""
    with db.get_database().read.connect() as connection:
        campaign = connection.scalar(sa.text("SELECT id FROM campaign"))
    who = {"anonymous": None, "sakura": coalition.staff, "shota": coalition.signatories[-1]}
    return {page.name: (page.path, who[page.visitor]) for page in ten_pages(campaign, coalition.vote)}


def count_page_queries(app: Flask, coalition: Coalition) -> dict[str, QueryCounts]:
    """Return what each main page asks of the database directly after a write."""
    counts = {}
    for name, (path, who) in pages_of(coalition).items():
        client = client_for(app, who.person_id, who.seat_id) if who else app.test_client()
        client.get(path)
        commit_unrelated_write(db.get_database())
        with count_queries() as counts[name]:
            assert client.get(path).status_code == 200, path
    return counts
