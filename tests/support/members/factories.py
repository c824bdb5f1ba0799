"""Fixtures and factories for member tests: a mailer, people, members, seats and authority claims."""

from datetime import UTC, date, datetime
from pathlib import Path

from portal import db
from portal.core.actor import system_actor
from portal.core.digest import digest_bytes
from portal.identity.people.service import create_person
from portal.members.authority_rules import AuthorityBasis, AuthorityKind
from portal.members.registry.service import create_member
from portal.members.registry.validation import member_row
from portal.members.seats.authority import EvidenceUpload, claim_authority, verify_authority
from portal.members.seats.service import add_seat

AT = datetime(2026, 11, 20, 9, 0, tzinfo=UTC)
PASSWORD = "four ginkgo leaves on my desk"
ASSOCIATION = {
    "names": {"en": "Fictional Content Alliance", "ja": "架空コンテンツ連合会"},
    "code": "FCA",
    "address": {"en": ["4-1 Kumonomachi", "Tokyo"], "ja": ["東京都"]},
    "contact": "secretariat@alliance.example",
}


def make_member(
    slug="mizuki",
    en="Mizuki Music Publishing Inc.",
    ja="水城音楽出版株式会社",
    kana="ミズキオンガクシュッパン",
    category="music",
    **more,
):
    row = member_row(
        {
            "slug": slug,
            "name_en": en,
            "name_ja": ja,
            "name_kana": kana,
            "category": category,
            "country": "JP",
            **more,
        }
    )
    return db.run(create_member, system_actor(AT), row=row)


def make_person(email="aya@mizuki.example", name="水城 彩", password=None):
    return db.run(create_person, system_actor(AT), email=email, name=name, language="ja", password=password)


def give_seat(person, member, *roles, **more):
    return db.run(
        add_seat,
        system_actor(AT),
        person_id=person.id,
        member_id=member.id if member else None,
        roles=roles,
        **more,
    )


def read_invitation_tokens(folder: Path) -> list[str]:
    """Deliver queued mail and return the tokens of all invitations sent so far, oldest first."""
    import email
    import re
    from email import policy

    from portal.notifications.delivery import deliver_due

    deliver_due(datetime(2030, 1, 1, tzinfo=UTC))
    texts = [
        email.message_from_bytes(path.read_bytes(), policy=policy.default).get_body(("plain",)).get_content()
        for path in sorted(folder.glob("*.eml"))
    ]
    return [match for text in texts for match in re.findall(r"/invitation/([\w-]+)", text)]


# --- Signing authority ---

PDF = b"%PDF-1.7\n1 0 obj\n<<>>\nendobj\ntrailer\n<<>>\nstartxref\n0\n%%EOF\n"


class MemoryEvidenceStore(dict):
    """An in-memory, content-addressed file store."""

    def put(self, data):
        digest = digest_bytes(data)
        self[digest] = data
        return digest

    def get(self, digest):
        return self[digest]


STORE = MemoryEvidenceStore()


def make_basis(words="Power of attorney of the Representative Director", **more):
    values = {"kind": AuthorityKind.power_of_attorney, "document_date": date(2026, 11, 2), **more}
    return AuthorityBasis(words=words, **values)


def submit_claim(actor, seat, *uploads, **more):
    """Claim signing authority for *seat* as *actor*, with a default document unless *uploads* are given."""
    uploads = uploads or (EvidenceUpload("poa.pdf", PDF),)
    return db.run(
        claim_authority, actor, seat_id=seat.id, basis=make_basis(**more), uploads=uploads, files=STORE
    )


def verify_claim(actor, view, **more):
    return db.run(verify_authority, actor, claim_id=view.id, **{"expected_digest": view.digest, **more})


def make_verified_claim(seat, manager, staff, **more):
    """Claim authority for *seat* as *manager*, verify it as *staff*, and return the claim."""
    return verify_claim(staff, submit_claim(manager, seat, **more))
