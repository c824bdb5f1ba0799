"""Tell staff, while a later letter is being signed, which choices on earlier letters its text contradicts."""

from __future__ import annotations

from collections.abc import Iterable

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.drafting.service import load_revision
from portal.letters.installation import Installation
from portal.letters.issuance.snapshot import build_round_record
from portal.letters.record.disclosure import Effect, find_disclosures
from portal.letters.record.supporters import list_all_named
from portal.letters.register.case_names import list_sealed_ids
from portal.letters.register.public_text import find_withheld
from portal.members.service import member_names
from portal.signoffs.disclosure.matcher import Mention
from portal.signoffs.disclosure.notices import NamedMember
from portal.signoffs.dto import RoundView
from portal.signoffs.quorum.evaluation import VoteChoice
from portal.signoffs.rounds.freezing import preview_issuance
from portal.signoffs.tally import current_signoffs


def list_withheld_earlier(
    session: Session, act: Actor, view: RoundView, reported: Iterable[NamedMember], house: Installation
) -> tuple[NamedMember, ...]:
    """Return the blocking mentions of companies that have not signed, except those already *reported*."""
    if view.frozen_at or not view.leads_to_letter or "supplements" in view.frame:
        return ()
    text = load_revision(session, view.revision_id).document.as_json()
    if not list_sealed_ids(session, view.campaign_id) or not find_withheld(
        session, view.campaign_id, text, is_new=True
    ):
        return ()  # Most letters mention nothing withheld, and building the record is slow.
    full, works = build_round_record(
        session, act, preview_issuance(session, act, round_id=view.id), None, house
    )
    signed_ids = {entry["member"] for entry in list_all_named(full)}
    terms = {item.mention.term for item in reported}
    mentions = {
        member_id: Mention(found.kind, found.term, found.passage, is_certain=True)
        for found in find_disclosures(full, works)
        if found.effect is Effect.blocks and found.term not in terms
        for member_id in found.member_ids
        if member_id not in signed_ids
    }
    answers = current_signoffs(session, view.id, view.counted_at(act.at))
    answered_ids = {
        key for key, answer in answers.items() if answer.vote_choice not in (None, VoteChoice.reserve)
    }
    return tuple(
        NamedMember(names, mentions[member_id], member_id in answered_ids)
        for member_id, names in member_names(session, mentions).items()
    )
