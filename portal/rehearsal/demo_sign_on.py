"""The demo's sign-on link, with fictional requests for staff to review."""

from __future__ import annotations

from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.digest import hash_token
from portal.core.ids import new_id
from portal.signoffs.consents import Naming
from portal.signoffs.dto import RoundView
from portal.signoffs.sign_on import links
from portal.signoffs.sign_on.models import RequestState, SignOnLink, SignOnRequest

_REQUESTS: Final = (
    ("Harbourlight Authors Guild", "Ireland", "Niamh Doyle", "Director", "niamh@harbourlight.example"),
    ("Tidewater Illustrators Society", "Canada", "Luc Marin", "President", "luc@tidewater.example"),
    ("Paper Lantern Translators", "Singapore", "Mei Tan", "Chair", "mei@paperlantern.example"),
    ("Paper Lantern Translators Ltd", "Singapore", "Arun Rao", "Treasurer", "arun@postbox.example"),
)
"""The last two are flagged as duplicates."""


def open_demo_link(session: Session, act: Actor, *, view: RoundView) -> None:
    """Open the letter's link on its public page, and add requests as if their codes had been entered."""
    eligibility = "Associations and companies that represent creators"
    links.open_link(session, act, letter_id=view.letter_id, eligibility=eligibility, is_public=True)
    session.add_all(
        SignOnRequest(
            id=new_id(),
            letter_id=view.letter_id,
            round_id=view.id,
            state=RequestState.pending,
            token_hash=hash_token(new_id()),
            organisation=organisation,
            location=location,
            name=name,
            title=title,
            email=email,
            email_key=email,
            language="en",
            naming=Naming.public,
            revision_digest=view.revision_digest,
            consent_digest=view.consent_digest,
            frame_digest=view.frame_digest,
            created_at=act.at,
            confirmed_at=act.at,
        )
        for organisation, location, name, title, email in _REQUESTS
    )


def find_demo_link(session: Session, _act: Actor) -> str:
    """Return the path of the oldest letter's link that is offered to the public, or ""."""
    letter_ids = session.scalars(sa.select(SignOnLink.letter_id).order_by(SignOnLink.letter_id)).all()
    return next((link.path for key in letter_ids if (link := links.find_public_link(session, key))), "")
