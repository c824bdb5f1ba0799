"""Where the database holds data about a person, table by table. Pure.

Everywhere else a person is an identifier, which says nothing once the person's own row is empty. A test
goes through all columns that could hold a name or an address, and fails on one that is in no list: whoever
adds a column decides what erasing an account does to it.
"""

from __future__ import annotations

from typing import Final

NOBODY: Final = "—"
"""What stands where the name of an erased person stood."""

OWN: Final = {
    "challenge": (),
    "recovery_code": (),
    "letter_editor": (),
    "totp": ("created_at", "last_used_at"),
    "passkey": ("name", "created_at", "last_used_at", "revoked_at"),
    "oidc_identity": ("issuer", "subject", "created_at", "last_used_at"),
    "account_event": ("kind", "at", "by_other", "address", "user_agent"),
    "session": ("created_at", "last_seen_at", "address", "user_agent", "revoked_at"),
}
"""Rows (by ``person_id``) that are about the person alone: deleted with the account, in this order.

With the columns that the person is given in an export; no secret, and no hash of one.
"""

NAMES: Final = (
    ("brief_draft", "saved_by", "saved_by_name"),
    ("letter_text", "saved_by", "saved_by_name"),
    ("letter_comment", "written_by", "written_by_name"),
    ("letter_proposal", "written_by", "written_by_name"),
    ("letter_proposal", "decided_by", "decided_by_name"),
    ("wording_hold", "asked_by", "asked_by_name"),
    ("wording_hold", "decided_by", "decided_by_name"),
)
"""Table, who, and the name as it was then: the row stays, the name goes."""

BY_NAME: Final = (("letter_comment", "settled_by_name"),)
"""A name with no identifier beside it. Somebody of the same name loses it there too, which harms less."""

SIGNED: Final = (
    ("signoff", "person_id"),
    ("countersignature", "person_id"),
    ("objection", "person_id"),
    ("heard_answer", "person_id"),
    ("heard_outcome", "person_id"),
    ("amendment", "proposed_by"),
    ("amendment", "confirmed_by"),
    ("clause_version", "written_by"),
    ("clause_release", "decided_by"),
)
"""Evidence, with the name as it was signed: append-only, and not erased."""
