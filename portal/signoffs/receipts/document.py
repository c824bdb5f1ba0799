"""The evidence of an act, and the receipt a member gets for it. Pure.

The act is JSON with everything that answers "how was this sign-off placed" (DESIGN §3.10); its digest
goes into the log. A salt in it keeps the digest from being guessed: without it anyone could try
"member X declined" against the log. The receipt holds the act whole, so its holder can recompute the
digest and check it against the log entry, and nothing of any other company. The log itself shows of
the entry only a commitment; the proof a member gets carries what opens it.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, Final

from portal.core.actor import Actor, Factor, step_up_binding
from portal.core.digest import canonical, digest_of

ACT_FORMAT: Final = "rensho/signoff/1"
COUNTERSIGNATURE_FORMAT: Final = "rensho/countersignature/1"
RECEIPT_FORMAT: Final = "rensho/receipt/1"
PROOF_FORMAT: Final = "rensho/signoff-proof/1"
LOGGED: Final = "signoffs:signoff:placed"


@dataclass(frozen=True)
class DisplayedDigests:
    """The digests of what was on the screen; ``submission`` is None where no works list was submitted."""

    revision: str
    submission: str | None
    consents: str
    frame: str

    def as_json(self) -> dict[str, str | None]:
        """As it stands in the act."""
        return dict(vars(self))


def instant(at: datetime) -> str:
    """RFC 3339 in UTC, to the microsecond."""
    return at.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


def about(round_id: str, shown: DisplayedDigests) -> str:
    """What the proof for a sign-off is bound to: the round, and all that was on the screen."""
    return step_up_binding(round_id, *shown.as_json().values())


def _factor(factor: Factor) -> dict[str, Any]:
    return {"kind": factor.kind.value, "at": instant(factor.at), **factor.detail}


def _proof(act: Actor) -> dict[str, Any] | None:
    """With what the person proved, for this act only, who they are; *about* is the digest it was bound to."""
    if act.proof is None:
        return None
    factors = [_factor(one) for one in act.proof.factors]
    return {"at": instant(act.proof.at), "about": act.proof.about, "factors": factors}


def evidence(
    act: Actor, authority: Mapping[str, Any] | None, read_at: datetime | None = None
) -> dict[str, Any]:
    """Who acted, from where and how proven; *read_at* is when the person said it had read the text.

    *authority*: on what the person may act, who verified it when, and the files' digests
    (`portal.members.seats.authority.authority_record`).
    """
    return {
        "person": {"id": act.person_id, "name": act.person_name},
        "roles": sorted(role.value for role in act.roles),
        "authority": act.authority if authority is None else authority["basis"],
        "authority_record": None if authority is None else dict(authority),
        "language": act.language,
        "signed_in_with": [_factor(one) for one in act.factors],
        "proof": _proof(act),
        "read_at": None if read_at is None else instant(read_at),
        "signed_at": instant(act.at),
        "address": act.address,
        "user_agent": act.user_agent,
        "request": act.request_id,
    }


def signoff_act(
    act: Actor,
    *,
    signoff_id: str,
    salt: str,
    round_: Mapping[str, Any],
    member: Mapping[str, Any],
    sequence: int,
    decision: str,
    reason: str,
    consents: Mapping[str, Any] | None,
    reservation: Mapping[str, Any] | None,
    shown: DisplayedDigests,
    submission: Mapping[str, Any] | None,
    read_at: datetime | None,
    authority: Mapping[str, Any] | None,
    prepared: Mapping[str, Any] | None = None,
    recorded: Mapping[str, Any] | None = None,
    after_number: bool = False,
) -> dict[str, Any]:
    """The act as JSON.

    *round_*: id, number, letter, its subject and revision, rule digest, roll digest; *member*: id, names;
    *prepared*: by whom and when the answer was prepared, where that was somebody else. *recorded*: of an
    answer that staff recorded for the member (`portal.signoffs.offline.service`); a member's own act has none.
    *after_number*: a withdrawal from a letter that had its number; only such an act says anything of it.
    """
    document = {
        "format": ACT_FORMAT,
        "id": signoff_id,
        "salt": salt,
        "round": dict(round_),
        "member": dict(member),
        "sequence": sequence,
        "decision": decision,
        "reason": reason,
        "consents": None if consents is None else dict(consents),
        "reservation": None if reservation is None else dict(reservation),
        "shown": shown.as_json(),
        "submission": None if submission is None else dict(submission),
        "prepared": None if prepared is None else dict(prepared),
        "evidence": evidence(act, authority, read_at),
    }
    if recorded is not None:
        document["recorded"] = dict(recorded)
    if after_number:
        document["after_number"] = True
    return document


def countersignature_act(
    act: Actor,
    *,
    countersignature_id: str,
    salt: str,
    round_: Mapping[str, Any],
    revision: str,
    frame: str,
    tally: Mapping[str, int],
    authority: Mapping[str, Any] | None,
) -> dict[str, Any]:
    """An officer's act as JSON, with the tally that was counted in the same transaction."""
    return {
        "format": COUNTERSIGNATURE_FORMAT,
        "id": countersignature_id,
        "salt": salt,
        "round": dict(round_),
        "shown": {"revision": revision, "frame": frame},
        "tally": dict(tally),
        "evidence": evidence(act, authority),
    }


def receipt(
    act: Mapping[str, Any],
    *,
    subject: Mapping[str, str],
    revision_number: int,
    consent_texts: Mapping[str, Any],
    frame: Mapping[str, Any],
) -> dict[str, Any]:
    """What the member keeps: the act, its digest, the subject, the words agreed to, the letter's frame.

    The log entry `LOGGED` about the act's id carries the same digest.
    """
    return {
        "format": RECEIPT_FORMAT,
        "digest": digest_of(act),
        "act": dict(act),
        "subject": dict(subject),
        "revision": {"number": revision_number, "digest": act["shown"]["revision"]},
        "consent_texts": dict(consent_texts),
        "frame": dict(frame),
        "log": {"kind": LOGGED, "subject": act["id"]},
    }


def verify_receipt(value: Mapping[str, Any]) -> bool:
    """Whether a receipt is just the one of the act in it, and words and frame are those that were shown."""
    try:
        act = value["act"]
        made = receipt(
            act,
            # Acts say themselves which letter they are about; the first ones had only its identifier.
            subject=act["round"].get("subject", value["subject"]),
            revision_number=act["round"].get("revision", value["revision"]["number"]),
            consent_texts=value["consent_texts"],
            frame=value["frame"],
        )
        return bool(
            canonical(made) == canonical(value)
            and digest_of(value["consent_texts"]) == act["shown"]["consents"]
            and digest_of(value["frame"]) == act["shown"]["frame"]
        )
    except (KeyError, TypeError, AttributeError, ValueError, RecursionError):  # what no JSON of ours holds
        return False


def proof_document(
    receipt_: Mapping[str, Any],
    *,
    text: Mapping[str, Any],
    proof: str,
    opening: Mapping[str, Any],
    vkey: str,
) -> dict[str, Any]:
    """All that is needed to check a receipt without the portal, in one file: see `portal.signoffs.receipts.verification`.

    *text* is the letter's text in its canonical form (`drafting.document`), so that the holder keeps what was
    agreed and not only its digest. The log's key is in it for comparison; who checks should have it from
    elsewhere (every letter has it).
    """
    return {
        "format": PROOF_FORMAT,
        "receipt": dict(receipt_),
        "text": dict(text),
        "opening": dict(opening),
        "proof": proof,
        "vkey": vkey,
    }
