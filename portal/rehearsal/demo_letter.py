"""The demo's three shorter letters.

One is out for signature, and one is ready to countersign. The third has logos and works lists, is published,
and has a sign-on link with requests for staff to review. Its recipient has answered all but one demand.
"""

from collections.abc import Mapping
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.campaigns.letter_options import LetterOptions, SignatoryStyle
from portal.campaigns.participation import answer_invitation
from portal.core.actor import Actor, system_actor
from portal.core.assurance import Assurance
from portal.core.digest import hash_token
from portal.core.ids import new_id
from portal.core.permissions import Role
from portal.correspondence import service as correspondence
from portal.correspondence.demand_status import Assessment
from portal.correspondence.dto import ManualDelivery
from portal.correspondence.models import DeliveryChannel
from portal.correspondence.response_sharing import share_response
from portal.drafting import tracked_requests
from portal.drafting.imports.reader import ImportedLetter, import_text
from portal.drafting.service import load_revision
from portal.letters import service as letters
from portal.letters.installation import Installation
from portal.members.dto import SeatView
from portal.members.registry.logos import prepare_logo, set_member_logo
from portal.members.registry.service import list_members, update_association_settings
from portal.members.seats.service import list_active_seats
from portal.rehearsal import scenario
from portal.rehearsal.inputs import EXAMPLE, build_works_csv, load_example_association
from portal.sending import service as sending
from portal.sending.choices import LetterChoices, RequestOptions, RoundPlan
from portal.sending.drafts import create_letter
from portal.sending.signers import Signer
from portal.signoffs.consents import Naming
from portal.signoffs.countersigning.service import countersign_letter
from portal.signoffs.dto import RoundView
from portal.signoffs.rounds.closing import close_round
from portal.signoffs.rounds.terms import RoundTerms
from portal.signoffs.sign_on import links
from portal.signoffs.sign_on.models import RequestState, SignOnLink, SignOnRequest
from portal.tasks import service as tasks

SIGNER_EMAIL: Final = "hana@kumo-toys.example"
"""The signer who has no account and has not answered. Theirs is the last signature needed."""
_SIGNER_NAME: Final = "Hana Kumoi"
_SIGNER_SLUG: Final = "kumo"
_SIGNED_SLUGS: Final = ("yamazaki", "yoshida")


def send_demo_letter(at: datetime) -> str:
    """Switch the demo to Standard assurance, send the letter shortly before *at*; return the round ID."""
    system = system_actor(at - timedelta(hours=3))
    db.run(update_association_settings, system, choices={"assurance": Assurance.standard}, expected_digest="")
    pending = {_SIGNER_SLUG: (_SIGNER_NAME, SIGNER_EMAIL)}
    return _collect_signatures(at, "joint-letter.md", "Paper Kite Store, Inc.", pending)


def approve_demo_letter(at: datetime) -> None:
    """Add a letter that everyone signed shortly before *at*, and that needs only a countersignature."""
    _collect_signatures(at, "approved-letter.md", "Lantern Library Ltd", {})


def _collect_signatures(
    at: datetime, file_name: str, recipient: str, pending: Mapping[str, tuple[str, str]]
) -> str:
    """Send a letter, sign it for `_SIGNED_SLUGS` and return the round ID.

    *pending* has the name and email address of each further signer, by the company's slug.
    """
    system = system_actor(at - timedelta(hours=3))
    staff = scenario.actor_for_seat(db.read(find_seat, system, None, Role.case_manager), system.at)
    companies = {member.slug: member for member in db.read(list_members, staff)}
    seats = {slug: db.read(find_seat, staff, companies[slug].id, Role.signatory) for slug in _SIGNED_SLUGS}
    people = {slug: (seat.person_name, seat.email) for slug, seat in seats.items()}
    people.update(pending)
    letter = db.run(
        create_letter,
        staff,
        addressee={"names": {"en": recipient}},
        imported=import_text((EXAMPLE / file_name).read_text("utf-8"), "en", markdown=True),
    )
    deadline = (at + timedelta(days=14)).replace(hour=8, minute=0, second=0, microsecond=0)
    round_ = db.run(
        sending.send_for_signature,
        staff,
        letter_id=letter.id,
        signers=[
            Signer(companies[slug].names["en"], name, email, member_id=companies[slug].id)
            for slug, (name, email) in people.items()
        ],
        plan=RoundPlan(
            "unanimity", RoundTerms(deadline), accept_typed_signatories=True, pause_at_deadline=True
        ),
        choices=LetterChoices(expected_digest=None),
        options=RequestOptions(
            message="This is the letter that we discussed at the last meeting. It takes a minute to sign."
        ),
    )
    for slug, seat in seats.items():
        signer = scenario.actor_for_seat(seat, at - timedelta(hours=1))
        db.run(
            answer_invitation,
            signer,
            campaign_id=round_.campaign_id,
            member_id=companies[slug].id,
            join=True,
        )
        scenario.approve_round(signer, round_.id)
    return round_.id


def find_seat(session: Session, _actor: Actor, member_id: str | None, role: Role) -> SeatView:
    """Return the first user with *role* at a member, or at the association if *member_id* is None."""
    return list_active_seats(session, member_id, role)[0]


_PUBLIC_SLUGS: Final = ("takahashi", "yamazaki", "yoshida", "ginga", "midori", "northlight")
_UNNAMED_SLUG: Final = "kazahaya"
"""This company signs too, but withholds its name and its works."""
_CONTACT: Final = {
    "name": "Sakura Kumono",
    "name_ja": "雲野 さくら",
    "title": "Secretary General",
    "title_ja": "事務局長",
    "email": "press@alliance.example",
}


def publish_demo_letter(at: datetime, installation: Installation) -> None:
    """Issue, publish and deliver the letter ten days before *at*, record a response, and open its link."""
    # A letter cannot be older than its seal's certificate.
    now, at = at, min(at, max(at - timedelta(days=10), installation.sealer.not_before))
    system = system_actor(at - timedelta(hours=2))
    staff = scenario.actor_for_seat(db.read(find_seat, system, None, Role.case_manager), system.at)
    companies = {member.slug: member for member in db.read(list_members, staff)}
    seats = {
        slug: db.read(find_seat, staff, companies[slug].id, Role.signatory)
        for slug in (*_PUBLIC_SLUGS, _UNNAMED_SLUG)
    }
    signers = [
        Signer(companies[slug].names["en"], seat.person_name, seat.email, member_id=seat.member_id)
        for slug, seat in seats.items()
    ]
    round_ = _send_letter_to_publish(staff, signers)
    for row in load_example_association()["member"]:
        if seat := seats.get(row["slug"]):
            _sign_letter(scenario.actor_for_seat(seat, at - timedelta(hours=1)), round_, row, installation)
    officers = db.fetch(list_active_seats, None, Role.officer)
    officer = scenario.actor_for_seat(next(seat for seat in officers if seat.roles == {Role.officer}), at)
    staff = scenario.actor_for_seat(db.read(find_seat, system, None, Role.case_manager), at)
    db.run(close_round, staff, round_id=round_.id)
    db.run(
        countersign_letter,
        officer,
        round_id=round_.id,
        revision_digest=round_.revision_digest,
        frame_digest=round_.frame_digest,
    )
    issue = scenario.seal_letter(staff, round_.letter_id, installation)
    for task in db.read(tasks.list_unseen_tasks, staff):  # Otherwise the first page announces the sealing.
        db.run(tasks.mark_task_seen, staff, task_id=task.id)
    db.run(letters.publish_issue, staff, issue_id=issue.id)
    staff = scenario.actor_for_seat(db.read(find_seat, system, None, Role.case_manager), now)
    db.run(_open_sign_on_link, staff, view=round_)
    db.run(_record_dispute, staff, view=round_, issue_id=issue.id, sent_at=at)


def _record_dispute(
    session: Session, actor: Actor, *, view: RoundView, issue_id: str, sent_at: datetime
) -> None:
    """Track the letter's three requests, and record its delivery and a response that ignores the last."""
    document, day = load_revision(session, view.revision_id).document, sent_at.date()
    requests = [
        replace(request, is_tracked=True, deadline=str(day + timedelta(days=8)))
        for request in tracked_requests.list_requests(session, view.letter_id, document, day)
    ]
    tracked_requests.save_requests(session, actor, letter_id=view.letter_id, requests=requests)
    sent = ManualDelivery(
        channel=DeliveryChannel.courier,
        to_text="Driftwood Stream Ltd",
        at=min(actor.at, sent_at + timedelta(hours=1)),
    )
    correspondence.record_delivery(session, actor, issue_id=issue_id, sent=sent)
    response = correspondence.record_response(
        session,
        actor,
        issue_id=issue_id,
        received_at=min(actor.at, sent_at + timedelta(days=5)),
        from_text="Mr Halloran, Driftwood Stream Ltd",
        summary="The listed copies have been removed. Driftwood Stream will not filter new uploads.",
        assessed=dict(enumerate(map(Assessment, ("met", "refused", "unanswered")), start=1)),
    )
    share_response(session, actor, response_id=response.id)


def _send_letter_to_publish(staff: Actor, signers: list[Signer]) -> RoundView:
    sources = {code: (EXAMPLE / f"published-letter.{code}.md").read_text("utf-8") for code in ("en", "ja")}
    texts = {code: import_text(text, code, markdown=True).texts[code] for code, text in sources.items()}
    letter = db.run(
        create_letter,
        staff,
        addressee={"names": {"en": "Driftwood Stream Ltd"}},
        imported=ImportedLetter(texts),
        collects_works=True,
    )
    return db.run(
        sending.send_for_signature,
        staff,
        letter_id=letter.id,
        signers=signers,
        plan=RoundPlan("unanimity", RoundTerms(staff.at + timedelta(days=7)), accept_typed_signatories=True),
        choices=LetterChoices(
            expected_digest=None,
            letter_options=LetterOptions(signatories=SignatoryStyle.logos, contact=_CONTACT),
        ),
        options=RequestOptions(),
    )


def _sign_letter(
    signer: Actor,
    round_: RoundView,
    row: Mapping[str, Any],
    installation: Installation,
) -> None:
    assert signer.member_id is not None
    campaign_id, member_id = round_.campaign_id, signer.member_id
    db.run(answer_invitation, signer, campaign_id=campaign_id, member_id=member_id, join=True)
    logo = prepare_logo((EXAMPLE / "logos" / f"{row['slug']}.png").read_bytes())
    db.run(set_member_logo, signer, member_id=member_id, png=logo, files=installation.files)
    scenario.submit_works_file(signer, campaign_id, build_works_csv(row["works"]), "works.csv")
    naming, listing = ("unnamed", "withheld") if row["slug"] == _UNNAMED_SLUG else ("public", "public")
    scenario.approve_round(signer, round_.id, naming=naming, listing=listing)


_REQUESTS: Final = (
    ("Harbourlight Authors Guild", "Ireland", "Niamh Doyle", "Director", "niamh@harbourlight.example"),
    ("Tidewater Illustrators Society", "Canada", "Luc Marin", "President", "luc@tidewater.example"),
    ("Paper Lantern Translators", "Singapore", "Mei Tan", "Chair", "mei@paperlantern.example"),
    ("Paper Lantern Translators Ltd", "Singapore", "Arun Rao", "Treasurer", "arun@postbox.example"),
)
"""The last two are flagged as duplicates."""


def _open_sign_on_link(session: Session, actor: Actor, *, view: RoundView) -> None:
    """Open the letter's link on its public page, and add requests as if their codes had been entered."""
    eligibility = "Associations and companies that represent creators"
    links.open_link(session, actor, letter_id=view.letter_id, eligibility=eligibility, is_public=True)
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
            created_at=actor.at,
            confirmed_at=actor.at,
        )
        for organisation, location, name, title, email in _REQUESTS
    )


def find_demo_link(session: Session, _actor: Actor) -> str:
    """Return the path of the oldest letter's link that is offered to the public, or ""."""
    letter_ids = session.scalars(sa.select(SignOnLink.letter_id).order_by(SignOnLink.letter_id)).all()
    return next((link.path for key in letter_ids if (link := links.find_public_link(session, key))), "")
