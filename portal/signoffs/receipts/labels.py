"""Describe a receipt for web pages, terminal output and new records, using the live catalogue.

The receipt PDF must not use this module: its wording is frozen (see `portal.signoffs.receipts.pdf`).
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import Any, Final

from portal.core.i18n.dates import Style, write_instant
from portal.core.i18n.messages import LazyMessage, msg, text_in

ANSWERS: Final[Mapping[str, LazyMessage]] = {
    "approve": msg("approves"),
    "approve_with_reservation": msg("approves with a reservation"),
    "abstain": msg("abstains"),
    "decline": msg("declines"),
    "withdraw": msg("has withdrawn its answer"),
}
"""What the company does, by `model.Decision`."""


FACTORS: Final[Mapping[str, LazyMessage]] = {
    "password": msg("Password"),
    "passkey": msg("Passkey"),
    "totp": msg("Authenticator app"),
    "recovery": msg("Recovery code"),
    "oidc": msg("Company’s account"),
}
"""With what somebody proved who they are, by `kernel.act.FactorKind`."""
_NAMING: Final[Mapping[str, LazyMessage]] = {
    "public": msg("publicly"),
    "addressee": msg("to the addressee only"),
    "unnamed": msg("not at all"),
}
_LISTING: Final[Mapping[str, LazyMessage]] = {**_NAMING, "withheld": msg("nowhere")}
CONSENTS: Final[Mapping[str, LazyMessage]] = {
    "text": msg("The text"),
    "mandate": msg("The mandate"),
    "naming": msg("Naming"),
    "listing": msg("Listing of works"),
    "corrections": msg("Corrections"),
}
GIVEN: Final[Mapping[str, Mapping[Any, LazyMessage]]] = {
    "text": {True: msg("given")},
    "mandate": {True: msg("given")},
    "naming": _NAMING,
    "listing": _LISTING,
    "corrections": {True: msg("allowed"), False: msg("not allowed")},
}
"""What was answered to each of the consents (`consents.Consents.as_json`)."""


def names_of(names: Mapping[str, str]) -> str:
    """A company's names in all its scripts, each once."""
    return " / ".join(dict.fromkeys(names.values()))


def answered(receipt: Mapping[str, Any], language: str) -> list[tuple[LazyMessage, str]]:
    """What a receipt is about, in a few lines."""
    return [
        (msg("Company"), names_of(receipt["act"]["member"]["names"])),
        (msg("Letter"), str(text_in(receipt["subject"], language))),
        (msg("Revision"), str(receipt["revision"]["number"])),
        *placed(receipt, language),
    ]


def placed(receipt: Mapping[str, Any], language: str) -> list[tuple[LazyMessage, str]]:
    """Which answer was placed, by whom and when."""
    act = receipt["act"]
    recorded = act.get("recorded")
    person = recorded["said_by"] if recorded else act["evidence"]["person"]
    lines = [
        (msg("Answer"), ANSWERS[act["decision"]].render(language)),
        (msg("Answered by"), str(person["name"])),
        (msg("Placed"), _time(act["evidence"]["signed_at"], language)),
    ]
    if recorded:
        staff = [recorded[part]["person"]["name"] for part in ("entered", "confirmed")]
        lines.append((msg("Recorded by the association’s staff"), ", ".join(staff)))
    return lines


def verified(receipt: Mapping[str, Any], language: str) -> list[tuple[LazyMessage, str]]:
    """On what authority, prepared by whom and with which proofs the answer was placed; no empty lines."""
    act = receipt["act"]
    if act.get("recorded"):  # the evidence is then of the staff who recorded it, not of the company's person
        office = act["recorded"]["said_by"].get("office")
        return [(msg("On what authority"), str(office))] if office else []
    evidence, prepared = act["evidence"], act.get("prepared")
    record, proof = evidence.get("authority_record") or {}, evidence.get("proof") or {}
    checked = (
        f"{record['verified_by'] or ''} {_time(record['verified_at'], language)}".strip() if record else ""
    )
    told = [
        (msg("On what authority"), evidence.get("authority") or ""),
        (msg("Authority verified by"), checked),
        (
            msg("Prepared by"),
            f"{prepared['person']['name']} {_time(prepared['at'], language)}" if prepared else "",
        ),
        (msg("Signed in with"), _factors(evidence.get("signed_in_with") or (), language)),
        (msg("Confirmed for this act with"), _factors(proof.get("factors") or (), language)),
    ]
    return [(name, str(value)) for name, value in told if value]


def _factors(factors: Iterable[Mapping[str, Any]], language: str) -> str:
    return ", ".join(
        f"{FACTORS[one['kind']].render(language)} {_time(one['at'], language)}" for one in factors
    )


def _time(instant: str, language: str) -> str:
    """In Japan's zone for who reads Japanese, else in UTC; to the minute, the receipt has it exactly."""
    style = Style(language, "Asia/Tokyo" if language == "ja" else "UTC")
    return " ".join(write_instant(datetime.fromisoformat(instant), style))
