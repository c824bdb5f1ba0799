"""The frame of a letter: what is printed around its text. Frozen with the round, so that it is signed too.

A letter says more than its revision does: to whom it goes, from whom it comes, in which order the
members stand, what it encloses. All that may change in the campaign at any time; in a round it must
not. So it is written down when the round opens, shown to whoever signs, and the letter is issued from
what was written down (DESIGN §3.2: what you saw is what you signed).
"""

from __future__ import annotations

import secrets
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.core.actor import Actor
from portal.core.digest import digest_of
from portal.core.i18n.messages import LazyMessage
from portal.drafting.composition.composer import addressed
from portal.drafting.service import LetterView
from portal.evidence import service as evidence
from portal.members import names
from portal.members import service as members
from portal.signoffs.dto import RollLine
from portal.signoffs.models import Round
from portal.signoffs.rounds import coalition
from portal.works import service as works

FORMAT: Final = "rensho/frame/1"


def coalition_now(session: Session, letter: LetterView, lines: Iterable[RollLine]) -> coalition.Bound | None:
    """Whom the brief wants named as examples, found on the roll; None if it says nothing of that."""
    wanted = letter.brief.get("coalition")
    if wanted is None:
        return None
    roll = {line.member_id: line for line in lines}

    def listed(member_id: str) -> Iterator[coalition.Work]:
        submission = roll[member_id].submission_id
        for row in works.submission_rows(session, submission) if submission else ():
            titles = {"ja": row.title_ja, "en": row.title_en}
            yield coalition.Work(
                (member_id,), row.title, {language: title for language, title in titles.items() if title}
            )

    return coalition.bind(wanted, {member: line.names for member, line in roll.items()}, listed)


def frame_now(session: Session, act: Actor, letter: LetterView, lines: Iterable[RollLine]) -> dict[str, Any]:
    """The frame as campaign, association and exhibits stand now; whoever freezes it holds the campaign.

    JSON: ``association`` (names, address lines and contact), ``addressee`` (names, office, person,
    address lines), ``delivery``, ``order`` (the rule), ``exhibits`` (number, title, url, captured_at in
    RFC 3339, sha256, note); texts by language. Where there are any, pictures
    (`portal.lib.pdf.images.described`): ``logo`` and ``stamp`` of the association, ``picture`` of an exhibit.
    Where the brief has them, ``paper``, ``translation`` and ``coalition`` too
    (`portal.signoffs.rounds.coalition.bind`). A supplement has the frame of its letter, without those who stand
    out there, and ``supplements`` (reference, date).
    """
    if first := letter.supplements:
        same = dict(session.get_one(Round, first.round_id).frame)
        same.pop("coalition", None)
        return {**same, "supplements": {"reference": first.reference, "date": first.date}}
    bound = coalition_now(session, letter, lines)
    campaign = campaigns.get(session, act, letter.campaign_id)
    association = members.association(session)
    addressee = campaign.addressee
    return {
        "format": FORMAT,
        "association": {
            "names": dict(association.names),
            "address": {language: list(lines) for language, lines in association.address.items()},
            "contact": association.contact,
            **association.pictures,
        },
        "addressee": {
            "names": dict(addressee["names"]),
            "office": addressee.get("office"),
            "person": addressee.get("person"),
            "address": addressed(
                addressee.get("address") or {}, (letter.brief.get("addressee") or {}).get("agent")
            ),
        },
        "delivery": dict(letter.brief["delivery"]),
        **{key: letter.brief[key] for key in ("paper", "translation") if letter.brief.get(key)},
        "order": str(campaign.order_rule),
        "exhibits": [
            {
                "number": one.number,
                "title": dict(one.title),
                "url": one.url,
                "captured_at": one.captured_at.strftime("%Y-%m-%dT%H:%M:%SZ"),
                "sha256": one.sha256,
                "note": dict(one.note) or None,
                **({"picture": dict(one.picture)} if one.picture else {}),
            }
            for one in evidence.exhibits(session, letter.campaign_id)
        ],
        # With a salt: nobody finds out by trying which works were digested (`kept`).
        **({} if bound is None else {"coalition": {**bound.wanted, "salt": secrets.token_hex(16)}}),
    }


def kept(frame: Mapping[str, Any]) -> dict[str, Any]:
    """The frame as whoever signs keeps it: of ``coalition`` only the digest.

    The members are competitors: which works of the others stand out is nothing that one of them takes home.
    """
    found = frame.get("coalition")
    return dict(frame) if found is None else {**frame, "coalition": digest_of(found)}


def frame_digest(frame: Mapping[str, Any]) -> str:
    """The digest that whoever signs was shown."""
    return digest_of(kept(frame))


def unsalted_digest(frame: Mapping[str, Any]) -> str:
    """A digest that the same frame always has. For staff only, who may see all of it."""
    found = frame.get("coalition")
    bare = None if found is None else {key: value for key, value in found.items() if key != "salt"}
    return digest_of({**frame, "coalition": bare})


def order_sentence(frame: Mapping[str, Any]) -> LazyMessage:
    """The order in which the members are named, in words."""
    return names.rule_sentence(frame["order"])
