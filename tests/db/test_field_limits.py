"""Input that validation accepts fits every column that stores or copies it, on both databases."""

import pytest

from portal import db
from portal.core.actor import system_actor
from portal.core.permissions import Role
from portal.identity.people.service import create_person
from portal.letters import service as letters
from portal.letters.issuance import service as issuance
from portal.letters.register.queries import count_signatories
from portal.members.models import Member
from portal.members.registry.service import create_member, set_association
from portal.members.registry.validation import member_row
from portal.members.seats.service import add_seat
from portal.sending.signers import Signer
from portal.signoffs.answers.service import submit_signoff
from portal.signoffs.countersigning.service import countersign_letter
from portal.signoffs.preconditions import get_current_digests
from portal.signoffs.rounds.closing import close_round
from portal.signoffs.rounds.queries import get_roll
from portal.signoffs.sign_on import supporters
from portal.web.context import current_actor
from tests.support.actors import make_actor
from tests.support.arguments import make_submitted
from tests.support.scenario import CONSENTS, make_answer
from tests.support.scenarios.office import create_office


def fill(word: str, length: int = 200) -> str:
    """Repeat *word* to exactly *length* characters, without a trailing space."""
    return (word * length)[: length - 1] + word[0]


def longest_email(letter: str) -> str:
    """Return an address of 254 characters, the most that RFC 5321 allows."""
    return f"{letter * 64}@{'a' * 63}.{'b' * 63}.{'c' * 53}.example"


LONGEST_MEMBER = {
    "slug": fill("m", Member.slug.type.length),
    "name_en": fill("Harbour "),
    "name_ja": fill("港"),
    "legal_name": fill("Havre "),
    "name_kana": fill("ミナト", Member.reading.type.length),
    "category": fill("音", Member.category.type.length),
    "contact_email": longest_email("m"),
    "corporate_number": "5‐8356‐7825‐6246",
    "lei": "2138 00KU D8LA JWSQ 9D15",
    "kind": "association",
}


@pytest.mark.integration
@pytest.mark.both_databases
def test_letter_is_issued_with_every_field_at_its_limit(app):
    office, installation = create_office(), app.extensions["rensho-installation"]
    staff = office.staff
    db.run(
        set_association,
        staff,
        names={"en": fill("Association "), "ja": fill("協")},
        code="A" * 12,
        address={},
        contact=longest_email("o"),
        language="en",
    )
    member = db.run(create_member, staff, row=member_row(LONGEST_MEMBER, weight=1_000_000))
    name, email = fill("Jane "), longest_email("j")
    person = db.run(create_person, staff, email=email, name=name, language="en")
    db.run(
        add_seat,
        system_actor(staff.at),
        person_id=person.id,
        member_id=member.id,
        roles=[Role.signatory],
        authority=fill("Director "),
    )
    signers = [
        Signer("", name, email, member_id=member.id),
        Signer(fill("Quay "), fill("Kim "), longest_email("k")),
    ]
    round_ = office.send(signers, rule="1", message=fill("Please ", 2_000))
    shown = get_current_digests(round_, None)
    db.run(
        submit_signoff,
        make_actor(Role.signatory, member_id=member.id, person_id=person.id, person_name=name),
        submitted=make_submitted(
            round_id=round_.id,
            decision="approve",
            displayed_digests=shown,
            key="k" * 64,
            consents={**CONSENTS, "listing": "withheld"},
        ),
    )
    texts = {field: fill(f"{field} ") for field in ("location", "name", "title")}
    answer = make_answer(fill("Friends "), shown, email=longest_email("s"), confirmed_at=staff.at, **texts)
    db.run(supporters.accept_answers, staff, round_id=round_.id, answers=[answer])
    db.run(close_round, staff, round_id=round_.id)
    digests = {"revision_digest": round_.revision_digest, "frame_digest": round_.frame_digest}
    db.run(countersign_letter, staff, round_id=round_.id, **digests)
    reserved = db.run(
        issuance.reserve_issue,
        staff,
        letter_id=office.letter.id,
        installation=installation,
        accept_empty_annex=True,
    )
    issuance.seal_issue(staff, issue_id=reserved.id, installation=installation)
    assert db.read(letters.get_issue, staff, reserved.id).sealed_at is not None
    roll = db.read(lambda session, _actor: get_roll(session, round_.id), staff)
    assert db.read(lambda session, _actor: count_signatories(session, reserved.id), staff) == 2
    assert LONGEST_MEMBER["category"] in {line.category for line in roll}


def test_forwarded_ip_address_fits_its_columns(app):
    with app.test_request_context(environ_base={"REMOTE_ADDR": "f" * 500}):
        assert current_actor().address == "f" * 64
