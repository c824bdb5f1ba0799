"""What was said and decided about works that several members list: read back, and written down."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterable, Mapping
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.audit import log
from portal.core.actor import Actor
from portal.core.digest import digest_bytes, digest_of
from portal.core.ids import new_id
from portal.works.claim_rules import Answer, Ruling
from portal.works.claims.legacy_keys import earlier_key
from portal.works.dto import Claim
from portal.works.fields.work import WorkRow
from portal.works.matching.keys import Shared, keys_of
from portal.works.models import ClaimDecision
from portal.works.submissions.service import key_hash

_LOGGED: Final = 500
"""Works in one entry of the log, which has a limited size."""


_KEY: Final = 16
"""Digits of a key in `known_by`: the 64 bits that are kept of it with a submission."""


def known_by(row: WorkRow) -> str:
    """By what a row is known again in a later list: all its keys, and the member's own code.

    One of them would not do: seasons share a title, and many photographs are 無題. A row that was changed
    is another, unless the work that several list has the same key as before.
    """
    return "".join(key_hash(one)[:_KEY] for one in (*keys_of(row), f"code:{row.code}"))


def keys_in(known: str) -> tuple[str, ...]:
    """The keys of a row that is `known_by` this, for `portal.works.submissions.overlaps`."""
    return tuple(known[at : at + _KEY] for at in range(0, len(known) - _KEY, _KEY))


_EARLIER: Final = "earlier:"


class Decided:
    """The decisions about a campaign's works; of each member, and of staff, the latest about a work counts.

    A work is found by its own key and by those of its rows: the first changes with what others list. What was
    decided before rows were written down is found by the key of then (`portal.works.claims.legacy_keys`) alone.
    """

    def __init__(self, decisions: Iterable[ClaimDecision] = ()) -> None:
        """*decisions* from the earliest to the latest."""
        self._latest: dict[tuple[str | None, str], tuple[int, ClaimDecision]] = {}
        self._shares: Counter[tuple[str | None, str]] = Counter()
        self.given_up: dict[str, set[str]] = defaultdict(set)
        """By member id the rows (`known_by`) of which it says that they are not its own."""
        self._earlier = False
        for place, one in enumerate(decisions):
            self._earlier |= one.row_keys is None
            for key in {_EARLIER + one.key} if one.row_keys is None else {one.key, *one.row_keys}:
                self._latest[one.member_id, key] = (place, one)
                self._shares[one.member_id, key] += bool(one.answer and one.answer["share"])
            if one.member_id is not None:
                about, ours = self.given_up[one.member_id], _answer(one).ours
                about.difference_update(one.row_keys or ())
                about.update(() if ours else one.row_keys or ())

    def names(self, shared: Shared) -> tuple[str, ...]:
        """Under which keys something may have been decided about a work, its own first; without its rows'."""
        key = key_hash(shared.key)
        return (key, _EARLIER + key_hash(earlier_key(shared.rows))) if self._earlier else (key,)

    def _find(self, member_id: str | None, keys: Iterable[str]) -> ClaimDecision | None:
        found = [self._latest[member_id, key] for key in keys if (member_id, key) in self._latest]
        return max(found, key=lambda one: one[0])[1] if found else None

    def answer(self, member_id: str, keys: Iterable[str]) -> Answer | None:
        """What the member says of the work with any of these keys; None where it has said nothing."""
        found = self._find(member_id, keys)
        return None if found is None else _answer(found)

    def ruling(self, keys: Iterable[str]) -> tuple[Ruling | None, str | None]:
        """What staff decided last about the work, and the reason."""
        found = self._find(None, keys)
        if found is None:
            return None, None
        among = frozenset(found.member_ids)
        owners = among if found.owner_ids is None else frozenset(found.owner_ids)
        return Ruling(owners, among), found.reason

    def shares_given(self, member_id: str, keys: Iterable[str]) -> int:
        """How often the member has said a share of the work."""
        return max((self._shares[member_id, key] for key in keys), default=0)


def _answer(one: ClaimDecision) -> Answer:
    return Answer(ours=True) if one.answer is None else Answer.from_json(one.answer)


def of_campaign(session: Session, campaign_id: str) -> Decided:
    """All decisions of a campaign."""
    query = sa.select(ClaimDecision).where(ClaimDecision.campaign_id == campaign_id)
    return Decided(session.scalars(query.order_by(ClaimDecision.decided_at, ClaimDecision.id)))


def write_answers(
    session: Session, act: Actor, campaign_id: str, member_id: str, given: Iterable[tuple[Claim, Answer]]
) -> None:
    """A member says this of these works."""
    said: dict[bool, dict[str, Answer]] = {True: {}, False: {}}
    for claim, answer in given:
        said[answer.ours][claim.key] = answer
        _add(
            session,
            act,
            campaign_id,
            claim,
            claim.found_by[member_id],
            member_id=member_id,
            answer=answer.as_json(),
        )
    session.flush()
    for ours, verb in ((True, "marked"), (False, "withdrawn")):
        answers = {key: answer.as_json() for key, answer in said[ours].items()}
        _log(session, act, verb, campaign_id, answers, {"member": member_id, "reason": None})


def write_rulings(
    session: Session,
    act: Actor,
    campaign_id: str,
    given: Iterable[tuple[Claim, Collection[str]]],
    reason: str,
) -> None:
    """Staff decide to whom (member ids) each of these works belongs."""
    owners = {}
    for claim, owner_ids in given:
        owners[claim.key] = sorted(owner_ids)
        keys = {key for some in claim.found_by.values() for key in some}
        _add(session, act, campaign_id, claim, keys, owner_ids=owners[claim.key], reason=reason)
    session.flush()
    _log(
        session,
        act,
        "settled",
        campaign_id,
        owners,
        {"member": None, "reason": digest_bytes(reason.encode())},
    )


def _add(
    session: Session, act: Actor, campaign_id: str, claim: Claim, row_keys: Iterable[str], **values: object
) -> None:
    decision = ClaimDecision(
        id=new_id(),
        campaign_id=campaign_id,
        key=claim.key,
        member_ids=sorted(claim.claiming),
        row_keys=sorted(row_keys),
        decided_at=act.at,
        decided_by=act.person_id,
        **values,
    )
    session.add(decision)


def _log(
    session: Session,
    act: Actor,
    verb: str,
    campaign_id: str,
    said: Mapping[str, object],
    more: Mapping[str, object],
) -> None:
    """What was said stands there as a digest: shares are the member's own business."""
    keys = list(said)
    for start in range(0, len(keys), _LOGGED):
        some = keys[start : start + _LOGGED]
        payload = {**more, "works": some, "said": digest_of({key: said[key] for key in some})}
        log.append(session, act, f"works:claim:{verb}", campaign_id, payload)
