"""An association at Standard assurance with one staff user, three members and an unsent letter."""

from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta

import pytest

from portal import db
from portal.core.actor import Actor, system_actor
from portal.core.permissions import Role
from portal.drafting import service as drafting
from portal.drafting import working_copy
from portal.drafting.imports.reader import import_text
from portal.identity.people.service import create_person
from portal.members.registry.service import create_member, edit_member, load_member, set_association
from portal.members.registry.validation import MemberRow
from portal.members.seats.service import add_seat
from portal.sending import service as sending
from portal.sending.drafts import create_letter
from portal.sending.review import build_review
from portal.sending.signers import read_signer_table
from portal.signoffs.rounds.queries import list_letter_rounds
from tests.support.actors import make_actor
from tests.support.arguments import circulation_arguments, sending_arguments
from tests.support.campaigns import change_recipient
from tests.support.db_snapshots import fill_or_restore
from tests.support.drafting.working_copy import edit_text
from tests.support.factories import add_user
from tests.support.rows import query_column
from tests.support.scenario import start_of_minute

LETTER = "# Harbour fees\n\nDear Minister,\n\nPlease keep the fees as they are.\n\nYours sincerely,"
LINES = "ACME, Jane Smith, jane@acme.example\n株式会社青空, 山田 太郎, yamada@aozora.example"
ROLES = (Role.administrator, Role.case_manager, Role.officer)
ACME, AOZORA = "Acme, Inc.", "株式会社青空"
JANE, OMAR, YAMADA = "jane@acme.example", "omar@acme.example", "yamada@aozora.example"
KIM, ORLA = "kim@ha.example", "orla@boyne.example"


@dataclass
class Office:
    """The staff actor, the members' IDs by name, and helpers for the letter."""

    staff: Actor
    members: dict[str, str]
    letter: drafting.LetterView

    def send(self, lines=LINES, **changes):
        arguments = {"rule": "2/3", "deadline": self.staff.at + timedelta(days=7), **changes}
        actor = arguments.pop("actor", self.staff)
        signers = read_signer_table(lines).signers if isinstance(lines, str) else lines
        return db.run(
            sending.send_for_signature,
            actor,
            letter_id=self.letter.id,
            signers=signers,
            **sending_arguments(**arguments),
        )

    def review(self, lines=LINES):
        signers = read_signer_table(lines).signers
        return db.read(build_review, self.staff, letter_id=self.letter.id, signers=signers)

    def edit(self, old, new):
        edit_text(self.staff, self.letter.id, lambda text: text.replace(old, new))

    def add_translation(self, language):
        copy = db.read(working_copy.get_working_copy, self.staff, letter_id=self.letter.id)["en"]
        db.run(
            working_copy.set_languages,
            self.staff,
            letter_id=self.letter.id,
            sources={"en": "en", language: "en"},
            prevails="en",
            versions={"en": copy.version},
        )

    def column(self, query):
        """Run an SQL query and return its first column."""
        return query_column(query)

    def start_letter(self, addressee="Ministry", actor=None, **options):
        """Turn to a new letter with the text `LETTER`."""
        options |= {"addressee": {"names": {"en": addressee}}, "imported": import_text(LETTER, markdown=True)}
        self.letter = db.run(create_letter, actor or self.staff, **options)
        return self


def build_office(session, actor):
    set_association(
        session,
        actor,
        names={"en": "Harbour Association"},
        code="HA",
        address={},
        contact="office@ha.example",
        language="en",
        settings={"assurance": "standard"},
    )
    person = create_person(session, actor, email="sam@ha.example", name="Sam Lee", language="en")
    add_seat(session, actor, person_id=person.id, member_id=None, roles=ROLES, title={"en": "Chair"})
    rows = (
        MemberRow({"en": "Acme, Inc."}, contact_email="legal@acme.example"),
        MemberRow(
            {"en": "Delta Ltd", "ja": "株式会社デルタ"}, reading="デルタ", contact_email="legal@delta.example"
        ),
        MemberRow({"en": "Delta GmbH"}, contact_email="recht@delta.example"),
    )
    ids = {row.names["en"]: create_member(session, actor, row=row).id for row in rows}
    staff = make_actor(*ROLES, person_id=person.id, at=actor.at, person_name=person.name)
    imported = import_text(LETTER, markdown=True)
    letter = create_letter(session, staff, addressee={"names": {"en": "Ministry"}}, imported=imported)
    return Office(staff, ids, letter)


def create_office():
    return db.run(build_office, system_actor(datetime.now(UTC).replace(microsecond=0)))


def restore_office():
    """Return `create_office()` from a snapshot, with a staff actor for the current time."""
    office = fill_or_restore(("office", start_of_minute()), create_office)
    staff, now = office.staff, datetime.now(UTC).replace(microsecond=0)
    office.staff = make_actor(*ROLES, person_id=staff.person_id, at=now, person_name=staff.person_name)
    return office


@pytest.fixture
def office(app, sqlite_database):
    return restore_office()


@pytest.fixture
def office_on_each_database(app):
    return restore_office()


def add_second_staff(office):
    kim = add_user(Role.case_manager, name="Kim Roe", email=KIM, language="en", at=office.staff.at)
    return replace(office.staff, person_id=kim.person_id)


def set_addressee(office, names):
    change_recipient(office.staff, office.letter.campaign_id, names=names)


def list_rounds(office):
    return db.fetch(list_letter_rounds, office.letter.id)


def circulate(office, lines=LINES, **changes):
    arguments = {"message": "Thoughts?", "deadline": office.staff.at + timedelta(days=3), **changes}
    signers = read_signer_table(lines).signers
    db.run(
        sending.circulate_letter,
        office.staff,
        letter_id=office.letter.id,
        signers=signers,
        **circulation_arguments(**arguments),
    )


def revise(office, **changes):
    office.edit("keep the fees", "cut the fees")
    return office.send(note="The board asked for more.", **changes)


def set_contact(office, email):
    member = db.fetch(load_member, office.members["Acme, Inc."])
    row = replace(MemberRow.from_view(member), contact_email=email, contact_name="Jane Smith")
    db.run(edit_member, office.staff, member_id=member.id, row=row, expected_digest=member.digest)
