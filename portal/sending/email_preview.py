"""Render the request that members would get, for the Review page. Nothing is queued."""

from datetime import datetime

from portal import db
from portal.campaigns.short_names import load_short_names
from portal.core.actor import Actor
from portal.drafting.recipient_names import name_recipients
from portal.notifications.content.rendering import render_email
from portal.notifications.mailer import get_mailer
from portal.sending.languages import list_languages
from portal.sending.review import Review
from portal.signoffs.requests.links import has_two_person_rule
from portal.signoffs.rounds.frame import has_schedule


def preview_requests(
    actor: Actor, review: Review, *, deadline: datetime, message: str, note: str, is_strict: bool
) -> dict[str, tuple[str, str]]:
    """Return the subject and text of the first signer's email in each language, without a working link."""
    mail, frame = get_mailer(), review.frame
    chosen = db.fetch(load_short_names, review.letter.campaign_id)
    context = {
        "association": frame["association"]["names"],
        "addressees": [name_recipients(frame["addressee"], chosen)],
        "subject": review.document.subject,
        "collects_works": has_schedule(frame),
        "original": frame.get("supplements"),
        "revised": bool(review.open_round and not review.letter.supplements),
        "needs_sign_in": is_strict or db.fetch(has_two_person_rule),
        "deadline": deadline.isoformat(),
        "message": message,
        "note": note,
        "sender": actor.person_name,
        "reminder": False,
        "for_works": False,
        "path": "/sign/…",
    }
    matches = review.matches[::-1]
    first_signers = dict(
        zip(db.fetch(list_languages, matches, review.document.languages), matches, strict=True)
    )
    return {
        language: render_email(
            "signoffs/request",
            language,
            context
            | {"member": match.names, "reader": match.signer.name, "is_issuer": match.key in review.issuers},
            mail,
            mail.reader(match.signer.email),
            branding=mail.branding(),
        )
        for language, match in first_signers.items()
    }
