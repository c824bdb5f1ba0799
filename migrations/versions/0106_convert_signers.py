"""Store the signers that 0.6 inferred from its requests, and make drafts refer to them."""

import json
import unicodedata
from collections import defaultdict
from collections.abc import Sequence
from typing import Any

import sqlalchemy as sa
from alembic import op

from portal.core.ids import new_id

revision = "0106"
down_revision = "0105"

_MEMBERS = """
    SELECT id, CAST(names AS TEXT) AS names, contact_name AS name, contact_email AS email, contact_title,
        contact_changed_at, proposed_at >= joined_at AS has_corrected
    FROM member WHERE NOT is_supporter
"""
_REQUESTS = """
    SELECT r.member_id, r.name, r.email, r.email_key, r.language, r.sent_by_staff,
        letter.campaign_id, letter.abandoned_at,
        COALESCE((SELECT MIN(sent_at) FROM signature_link WHERE request_id = r.id), r.sent_at) AS first_sent,
        r.revoked_at IS NULL AND NOT EXISTS (
            SELECT 1 FROM ended_access ended
            WHERE ended.member_id = r.member_id AND ended.email_key = r.email_key AND ended.id > r.id
        ) AS is_current
    FROM signature_request r
    LEFT JOIN round ON round.id = r.round_id
    JOIN letter ON letter.id = COALESCE(r.letter_id, round.letter_id)
    WHERE NOT r.for_works ORDER BY r.id
"""
_SIGNATORIES = """
    SELECT seat.member_id, person.name, person.email, '' AS language
    FROM seat JOIN person ON person.id = seat.person_id JOIN authority ON authority.seat_id = seat.id
    WHERE seat.ended_at IS NULL AND person.disabled_at IS NULL AND authority.state = 'verified'
        AND CAST(seat.roles AS TEXT) LIKE '%signatory%'
    ORDER BY seat.id
"""
_DRAFTS = """
    SELECT planned_signer.*, letter.campaign_id FROM planned_signer JOIN letter ON letter.id = letter_id
"""


def upgrade() -> None:
    members, requests, seats = _run(_MEMBERS).all(), _group(_REQUESTS), _group(_SIGNATORIES)
    endings, drafts = _group("SELECT member_id, email_key FROM ended_access"), _group_drafts(members)
    for member in members:
        rows = requests[member.id]
        former = _list_replaced(rows) | {row.email_key for row in endings[member.id]} - {_key(member.email)}
        signer = _find_signer(member, rows, seats[member.id], former)
        former -= {_key(signer.email)} if signer else set()
        # An account signs by its role, so it needs an appointment only to come before a contact.
        has_contact = member.email and _key(member.email) not in former
        _store(member, signer if has_contact or signer not in seats[member.id] else None, former)
        holders = {row.campaign_id: row for row in rows if row.is_current}
        for row in drafts[member.id]:
            expected = holders.get(row.campaign_id, signer)
            if expected and _is_same(member, row, expected):
                _make_reference(member, row)


def downgrade() -> None:
    op.execute(
        """
        UPDATE planned_signer SET is_reference = FALSE, (name, email) = (
            SELECT COALESCE(a.name, member.contact_name), COALESCE(a.email, member.contact_email)
            FROM member LEFT JOIN member_appointee a ON a.member_id = member.id WHERE member.id = picked_id
        ) WHERE is_reference
        """
    )
    op.execute("DELETE FROM member_appointee")
    op.execute("DELETE FROM former_signer")


def _find_signer(member: Any, rows: Sequence[Any], seats: Sequence[Any], former: set[str]) -> Any:
    """Return the request, signatory or member (for its contact) that would have been sent the next letter."""
    first, changed_at = _find_appointment(rows), member.contact_changed_at
    if first:
        if member.email and changed_at and changed_at >= first.first_sent:
            return member
        latest = [row for row in rows if row.campaign_id == first.campaign_id][-1]
        if latest.is_current:
            return latest
    candidates = [member, *seats] if member.name else [*seats, member]
    return next((one for one in candidates if one.email and _key(one.email) not in former), None)


def _find_appointment(rows: Sequence[Any]) -> Any:
    """Return the request that last made someone the signer. A discarded letter reinstated nobody."""
    latest: dict[str, Any] = {}
    appointment, appointed = None, list[str]()
    for row in rows:
        previous = latest.get(row.campaign_id)
        is_undone = row.abandoned_at and row.email_key in appointed and row.email_key != appointed[-1]
        if _identify(previous) != _identify(row) if previous else not is_undone:
            appointed.append(row.email_key)
            appointment = row
        latest[row.campaign_id] = row
    return appointment


def _list_replaced(rows: Sequence[Any]) -> set[str]:
    """Return the addresses whose last request ended otherwise than by their own hand-over."""
    is_replaced = {}
    for index, row in enumerate(rows):
        successor = next((new for new in rows[index + 1 :] if new.campaign_id == row.campaign_id), None)
        is_replaced[row.email_key] = not row.is_current and (successor is None or successor.sent_by_staff)
    return {key for key in is_replaced if is_replaced[key]}


def _store(member: Any, signer: Any, former: set[str]) -> None:
    for key in sorted(former):
        _run("INSERT INTO former_signer VALUES (:id, :member, :key)", id=new_id(), member=member.id, key=key)
    if signer and not _is_same(member, signer, member):
        _run(
            "INSERT INTO member_appointee VALUES (:member, :name, :email, :key, '', :language)",
            member=member.id,
            name=signer.name,
            email=signer.email,
            key=_key(signer.email),
            language=signer.language,
        )


def _make_reference(member: Any, row: Any) -> None:
    title = row.title if row.title != member.contact_title else ""
    language = row.language
    _run(
        """
        UPDATE planned_signer SET is_reference = TRUE, picked_id = :member, name = :name, email = :email,
            title = :title, language = :language
        WHERE letter_id = :letter AND number = :number
        """,
        member=member.id,
        name=row.name if title or language else "",
        email=row.email if title or language else "",
        title=title,
        language=language,
        letter=row.letter_id,
        number=row.number,
    )


def _is_same(member: Any, first: Any, second: Any) -> bool:
    """Return True for the same person. The contact may have corrected their name on joining."""
    is_contact = _key(first.email) == _key(second.email) == _key(member.email)
    return _identify(first) == _identify(second) or bool(is_contact and member.has_corrected)


def _identify(person: Any) -> tuple[str, ...]:
    return _key(person.email), *person.name.split()


def _group_drafts(members: Sequence[Any]) -> dict[str, list[Any]]:
    """Return the drafts' rows by the member that was picked, or else the only one with that name."""
    by_name, drafts = defaultdict(set), defaultdict(list)
    for member in members:
        for name in json.loads(member.names).values():
            by_name[_key(name)].add(member.id)
    for row in _run(_DRAFTS):
        member_ids = [row.picked_id] if row.picked_id else list(by_name[_key(row.company)])
        if len(member_ids) == 1:
            drafts[member_ids[0]].append(row)
    return drafts


def _group(query: str) -> dict[str, list[Any]]:
    rows = defaultdict(list)
    for row in _run(query):
        rows[row.member_id].append(row)
    return rows


def _key(text: str) -> str:
    return unicodedata.normalize("NFKC", unicodedata.normalize("NFKC", text).casefold()).strip()


def _run(statement: str, /, **values: Any) -> sa.CursorResult[Any]:
    return op.get_bind().execute(sa.text(statement), values)
