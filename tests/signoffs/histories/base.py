"""Initial data and database isolation for the stateful campaign tests.

Each history runs in one transaction that is rolled back. Each operation runs in a savepoint, so a rejected
one leaves no changes, as in production. This issues the same statements as the portal and is much faster than
creating a database for each history.
"""

import re
import tomllib
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Any

from hypothesis.stateful import RuleBasedStateMachine
from sqlalchemy import event
from sqlalchemy.orm import Session, sessionmaker

from portal import db
from portal.campaigns.participation import answer_invitation
from portal.core.actor import Actor
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.drafting import service as drafting
from portal.drafting import working_copy
from portal.drafting.composition.brief import brief_from_json
from portal.drafting.wizard import examples
from portal.identity.people.service import create_person
from portal.letters.installation import Installation
from portal.letters.issuance import service as issuance
from portal.members.seats.service import add_seat
from portal.works.fields.work import WorkKind, WorkRow
from portal.works.lists.service import replace_rows
from portal.works.submissions.service import submit_list
from tests.support.actors import make_actor
from tests.support.campaigns import change_recipient
from tests.support.db_snapshots import fill_or_restore
from tests.support.scenario import AT, CATEGORIES, STAFF, build_scenario, create_test_campaign

COMPANIES, OFFICERS, ROWS = 4, 3, 2


def _strip_japanese(value: Any) -> Any:
    """Strip the Japanese texts from a brief, which halves the data that each step reads."""
    if isinstance(value, dict):
        return {key: _strip_japanese(item) for key, item in value.items() if key != "ja"}
    return [_strip_japanese(item) for item in value] if isinstance(value, list) else value


_EXAMPLE = tomllib.loads(examples.load_example_brief("brief.toml", (AT + timedelta(days=800)).date()))
BRIEF = brief_from_json({**_strip_japanese(_EXAMPLE), "languages": ["en"], "prevails": "en"})
"""A brief whose demands are due after any round that a history can reach."""


@dataclass(frozen=True)
class StartingCampaign:
    """A starting campaign that ``joined`` members have joined, each with a list of `ROWS` works."""

    campaign_id: str
    letter_id: str
    joined: int


@dataclass(frozen=True)
class HistoryWorld:
    """The shared test data: staff, officers, two signatories per member and the starting campaigns."""

    staff: Actor
    colleague: Actor
    """A second staff user."""
    officers: tuple[Actor, ...]
    people: tuple[tuple[Actor, Actor], ...]
    first_day: StartingCampaign
    midway: StartingCampaign
    texts: dict[str, str]
    """The composed letter, by language."""

    @property
    def section(self) -> str:
        """The id of one of the letter's sections."""
        return re.findall(r"^## .*\{#([a-z0-9-]+)\}$", self.texts["en"], re.MULTILINE)[0]


def make_world() -> HistoryWorld:
    """Load the shared data into the current database. It is built once per run and then copied."""
    return fill_or_restore(("histories",), _build_world)


def _build_world() -> HistoryWorld:
    scenario = build_scenario(COMPANIES, OFFICERS)

    people = tuple(
        (scenario.signatories[member_id], db.run(add_user, scenario.staff, member_id))
        for member_id in scenario.member_ids
    )
    first_day, midway = (
        _build_starting_campaign(scenario.staff, people, joined) for joined in (0, COMPANIES - 1)
    )
    copy = db.read(working_copy.get_working_copy, scenario.staff, letter_id=midway.letter_id)
    texts = {language: draft.text for language, draft in copy.items()}
    db.run(publish_texts, scenario.staff, letter_id=midway.letter_id, texts=reword_texts(texts, "A"))
    return HistoryWorld(
        scenario.staff,
        db.run(add_user, scenario.staff, None, "事務 次郎"),
        tuple(scenario.officers),
        people,
        first_day,
        midway,
        texts,
    )


def add_user(session: Session, actor: Actor, member_id: str | None, name="同僚 二郎", language="ja") -> Actor:
    """Add a signatory of this member, or a staff user if it is None."""
    person = create_person(session, actor, email=f"{new_id()}@example.example", name=name, language=language)
    roles, authority = ([Role.signatory], {"authority": "Director"}) if member_id else (STAFF, {})
    add_seat(session, actor, person_id=person.id, member_id=member_id, roles=roles, **authority)
    return make_actor(*roles, member_id=member_id, person_id=person.id, person_name=person.name, at=AT)


def _build_starting_campaign(
    staff: Actor, people: tuple[tuple[Actor, Actor], ...], joined: int
) -> StartingCampaign:
    actors = [actor for actor, _ in people[:joined]]
    ids = [actor.member_id for actor in actors]
    campaign_id, letter_id = db.run(create_test_campaign, staff, member_ids=ids, brief=BRIEF)
    change_recipient(staff, campaign_id, address={"en": ["100 Invention Way"]})
    for number, actor in enumerate(actors):
        scope = {"campaign_id": campaign_id, "member_id": actor.member_id}
        db.run(answer_invitation, actor, join=True, **scope)
        db.run(replace_rows, actor, rows=build_company_works(number, ROWS), **scope)
        db.run(submit_list, actor, consent="public", **scope)
    return StartingCampaign(campaign_id, letter_id, joined)


TYPO_PHRASE = "Yet in response"


def reword_texts(texts: dict[str, str], wording: str) -> dict[str, str]:
    """Return a variant of the texts. *wording* is a character for the subject, plus an optional comma."""
    marker, comma = wording[0], wording[1:]
    return {
        language: re.sub(r"\A# .*", rf"\g<0> {marker}", text).replace(
            TYPO_PHRASE, f"Yet{comma} in response", 1
        )
        for language, text in texts.items()
    }


def publish_texts(
    session: Session, actor: Actor, *, letter_id: str, texts: dict[str, str]
) -> drafting.RevisionView:
    """Save *texts* and publish them as the next revision."""
    copy = working_copy.get_working_copy(session, actor, letter_id=letter_id)
    versions = {language: draft.version for language, draft in copy.items()}
    copy = working_copy.save_texts(session, actor, letter_id=letter_id, texts=texts, versions=versions)
    versions = {language: draft.version for language, draft in copy.items()}
    return working_copy.publish_revision(
        session, actor, letter_id=letter_id, versions=versions, note="As discussed."
    )


def get_company_category(company: int) -> str:
    """Return the category that `build_scenario` assigns to this member."""
    return CATEGORIES[company % 3]


def get_company_weight(company: int) -> int:
    """Return the weight that `build_scenario` assigns to this member."""
    return company % 3 + 1


def build_company_works(company: int, count: int) -> list[WorkRow]:
    """Return works that no other member lists."""
    return [WorkRow(f"Work {company}-{number}", kind=WorkKind.tv) for number in range(count)]


class SingleConnectionDatabase(db.Database):
    """A database whose readers and writers share one connection. A write by a reader fails the test."""

    def __init__(self, database: db.Database, connection) -> None:
        self.url, self.is_sqlite = database.url, database.is_sqlite
        self.lacks_standby = False
        self.write = self.read = connection
        self.reads = 0
        self.sessions = sessionmaker(
            connection, join_transaction_mode="create_savepoint", expire_on_commit=False
        )
        self._readers = sessionmaker(
            connection,
            class_=db.ReadOnlySession,
            join_transaction_mode="rollback_only",
            expire_on_commit=False,
            autoflush=False,
        )
        event.listen(connection, "before_cursor_execute", self._refuse_writing)

    @contextmanager
    def readers(self) -> Iterator[Session]:
        self.reads += 1
        try:
            with self._readers() as session:
                yield session
        finally:
            self.reads -= 1

    def _refuse_writing(self, _connection, _cursor, statement, *_rest) -> None:
        assert not self.reads or statement.lstrip().startswith(
            ("SELECT", "WITH", "PRAGMA main.table_info")
        ), f"a reader wrote: {statement}"

    def dispose(self) -> None:
        """Do nothing: the caller owns the connection."""


class RolledBackMachine(RuleBasedStateMachine):
    """A history in a transaction that is rolled back. The test sets the first four attributes on the class."""

    database: db.Database
    world: Any
    installation: Installation
    counts: Counter[str]
    """Histories, steps and accepted or rejected operations over a whole run, to show that it was not trivial."""
    now: datetime

    def __init__(self) -> None:
        super().__init__()
        self.connection = self.database.write.connect()
        self.connection.begin()
        db.set_database(SingleConnectionDatabase(self.database, self.connection))

    def teardown(self) -> None:
        db.set_database(self.database)
        self.connection.close()  # This rolls back.

    def actor(self, actor: Actor) -> Actor:
        """Return the actor at the history's current time, with a fresh step-up authentication."""
        return replace(actor, at=self.now, proof=replace(actor.proof, at=self.now))

    @property
    def staff(self) -> Actor:
        return self.actor(self.world.staff)

    def reserve_issue(self, run: Callable[..., Any], letter_id: str) -> Any:
        """Number the letter. *run* takes a use case, its actor and its arguments."""
        arguments = {"letter_id": letter_id, "installation": self.installation, "accept_empty_annex": True}
        return run(issuance.reserve_issue, self.staff, **arguments)
