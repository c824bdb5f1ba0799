"""Describe a receipt for web pages, terminal output and new records, using the live catalogue.

The receipt PDF must not use this module: its wording is frozen (see `portal.signoffs.receipts.pdf`).
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from datetime import datetime
from typing import Any, Final

from portal.core.i18n.dates import Style, write_instant
from portal.core.i18n.messages import Sentence, say, text_in

ANSWERS: Final[Mapping[str, Sentence]] = {
    "approve": say("approves"),
    "approve_with_reservation": say("approves with a reservation"),
    "abstain": say("abstains"),
    "decline": say("declines"),
    "withdraw": say("has withdrawn its answer"),
}
"""What the company does, by `model.Decision`."""


FACTORS: Final[Mapping[str, Sentence]] = {
    "password": say("Password"),
    "passkey": say("Passkey"),
    "totp": say("Authenticator app"),
    "recovery": say("Recovery code"),
    "oidc": say("Company’s account"),
}
"""With what somebody proved who they are, by `kernel.act.FactorKind`."""
_NAMING: Final[Mapping[str, Sentence]] = {
    "public": say("publicly"),
    "addressee": say("to the addressee only"),
    "unnamed": say("not at all"),
}
_LISTING: Final[Mapping[str, Sentence]] = {**_NAMING, "withheld": say("nowhere")}
CONSENTS: Final[Mapping[str, Sentence]] = {
    "text": say("The text"),
    "mandate": say("The mandate"),
    "naming": say("Naming"),
    "listing": say("Listing of works"),
    "corrections": say("Corrections"),
}
GIVEN: Final[Mapping[str, Mapping[Any, Sentence]]] = {
    "text": {True: say("given")},
    "mandate": {True: say("given")},
    "naming": _NAMING,
    "listing": _LISTING,
    "corrections": {True: say("allowed"), False: say("not allowed")},
}
"""What was answered to each of the consents (`consents.Consents.as_json`)."""


def names_of(names: Mapping[str, str]) -> str:
    """A company's names in all its scripts, each once."""
    return " / ".join(dict.fromkeys(names.values()))


def answered(receipt: Mapping[str, Any], language: str) -> list[tuple[Sentence, str]]:
    """What a receipt is about, in a few lines."""
    return [
        (say("Company"), names_of(receipt["act"]["member"]["names"])),
        (say("Letter"), str(text_in(receipt["subject"], language))),
        (say("Revision"), str(receipt["revision"]["number"])),
        *placed(receipt, language),
    ]


def placed(receipt: Mapping[str, Any], language: str) -> list[tuple[Sentence, str]]:
    """Which answer was placed, by whom and when."""
    act = receipt["act"]
    recorded = act.get("recorded")
    person = recorded["said_by"] if recorded else act["evidence"]["person"]
    lines = [
        (say("Answer"), ANSWERS[act["decision"]].render(language)),
        (say("Answered by"), str(person["name"])),
        (say("Placed"), _time(act["evidence"]["signed_at"], language)),
    ]
    if recorded:
        staff = [recorded[part]["person"]["name"] for part in ("entered", "confirmed")]
        lines.append((say("Recorded by the association’s staff"), ", ".join(staff)))
    return lines


def verified(receipt: Mapping[str, Any], language: str) -> list[tuple[Sentence, str]]:
    """On what authority, prepared by whom and with which proofs the answer was placed; no empty lines."""
    act = receipt["act"]
    if act.get("recorded"):  # the evidence is then of the staff who recorded it, not of the company's person
        office = act["recorded"]["said_by"].get("office")
        return [(say("On what authority"), str(office))] if office else []
    evidence, prepared = act["evidence"], act.get("prepared")
    record, proof = evidence.get("authority_record") or {}, evidence.get("proof") or {}
    checked = (
        f"{record['verified_by'] or ''} {_time(record['verified_at'], language)}".strip() if record else ""
    )
    told = [
        (say("On what authority"), evidence.get("authority") or ""),
        (say("Authority verified by"), checked),
        (
            say("Prepared by"),
            f"{prepared['person']['name']} {_time(prepared['at'], language)}" if prepared else "",
        ),
        (say("Signed in with"), _factors(evidence.get("signed_in_with") or (), language)),
        (say("Confirmed for this act with"), _factors(proof.get("factors") or (), language)),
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
