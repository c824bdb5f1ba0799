"""The demo's finished letter: signed by companies with logos and works lists, issued and published."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime, timedelta
from typing import Any, Final

from portal import db
from portal.campaigns import service as campaigns
from portal.core.actor import Actor, system_actor
from portal.core.permissions import Role
from portal.drafting.imports.reader import ImportedLetter, import_text
from portal.letters import service as letters
from portal.letters.installation import Installation
from portal.members import service as members
from portal.rehearsal import scenario
from portal.rehearsal.demo_letter import find_seat
from portal.rehearsal.demo_sign_on import open_demo_link
from portal.rehearsal.inputs import EXAMPLE, build_works_csv, load_example_association
from portal.sending import service as sending
from portal.signoffs import service as signoffs
from portal.works import service as works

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


def publish_demo_letter(at: datetime, house: Installation) -> None:
    """Collect signatures shortly before *at*, issue and publish the letter, and open its link."""
    system = system_actor(at - timedelta(hours=2))
    staff = scenario.actor_for_seat(db.read(find_seat, system, None, Role.case_manager), system.at)
    companies = {member.slug: member for member in db.read(members.list_members, staff)}
    seats = {
        slug: db.read(find_seat, staff, companies[slug].id, Role.signatory)
        for slug in (*_PUBLIC_SLUGS, _UNNAMED_SLUG)
    }
    signers = [
        sending.Signer(companies[slug].names["en"], seat.person_name, seat.email, seat.member_id)
        for slug, seat in seats.items()
    ]
    round_ = _send_letter(staff, signers)
    for row in load_example_association()["member"]:
        if seat := seats.get(row["slug"]):
            _sign_letter(scenario.actor_for_seat(seat, at - timedelta(hours=1)), staff, round_, row, house)
    # The seal's certificate may have been created just now, so the letter cannot be backdated.
    officer = scenario.actor_for_seat(db.read(find_seat, system, None, Role.officer), at)
    staff = scenario.actor_for_seat(db.read(find_seat, system, None, Role.case_manager), at)
    db.run(signoffs.close_round, staff, round_id=round_.id)
    digests = {"revision_digest": round_.revision_digest, "frame_digest": round_.frame_digest}
    db.run(signoffs.countersign_letter, officer, round_id=round_.id, ask_to_issue=False, **digests)
    issue = scenario.seal_letter(staff, round_.letter_id, house)
    db.run(letters.publish_issue, staff, issue_id=issue.id)
    db.run(open_demo_link, staff, view=round_)


def _send_letter(staff: Actor, signers: list[sending.Signer]) -> signoffs.RoundView:
    sources = {code: (EXAMPLE / f"published-letter.{code}.md").read_text("utf-8") for code in ("en", "ja")}
    texts = {code: import_text(text, code, markdown=True).texts[code] for code, text in sources.items()}
    letter = db.run(
        sending.create_letter,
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
        rule="unanimity",
        deadline=staff.at + timedelta(days=7),
        letter_options=campaigns.LetterOptions(signatories=campaigns.SignatoryStyle.logos, contact=_CONTACT),
    )


def _sign_letter(
    signer: Actor, staff: Actor, round_: signoffs.RoundView, row: Mapping[str, Any], house: Installation
) -> None:
    assert signer.member_id is not None
    campaign_id, member_id = round_.campaign_id, signer.member_id
    db.run(campaigns.answer_invitation, signer, campaign_id=campaign_id, member_id=member_id, join=True)
    logo = members.prepare_logo((EXAMPLE / "logos" / f"{row['slug']}.png").read_bytes())
    db.run(members.set_member_logo, signer, member_id=member_id, png=logo, files=house.files)
    submission = scenario.submit_works_file(signer, campaign_id, build_works_csv(row["works"]), "works.csv")
    db.run(works.accept_submissions, staff, campaign_id=campaign_id, submission_ids=[submission.id])
    naming, listing = ("unnamed", "withheld") if row["slug"] == _UNNAMED_SLUG else ("public", "public")
    scenario.approve_round(signer, round_.id, naming=naming, listing=listing)
