"""Start a new case from an earlier letter, with its settings and its companies' current signers."""

from collections.abc import Mapping
from dataclasses import replace

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.core.actor import Actor
from portal.core.letter.addressee import Addressee
from portal.drafting import service as drafting
from portal.drafting.follow_ups import list_supplement_ids
from portal.drafting.readdressing import get_letter_addressee
from portal.letters.service import find_letter_issue
from portal.members.member_merge import map_merged_ids
from portal.sending import drafts, terms
from portal.sending.matching import inspect_signers
from portal.sending.signers import Signer
from portal.signoffs.requests.service import get_latest_signers, list_letter_requests
from portal.signoffs.rounds.queries import get_roll, list_letter_rounds


def copy_with_settings(
    session: Session, actor: Actor, *, addressee: Addressee, letter_id: str, collects_works: bool
) -> drafting.LetterView:
    """Call `drafts.copy_letter`, and add the original's options, terms and signers. Nobody is contacted.

    Answers, consents, works, exhibits and the sign-on link stay with the original case.
    """
    original = drafting.get_letter(session, actor, letter_id=letter_id)
    source = campaigns.get_campaign(session, actor, original.campaign_id)
    letter = drafts.copy_letter(session, actor, addressee=addressee, letter_id=letter_id)
    campaign, merged = campaigns.get_campaign(session, actor, letter.campaign_id), map_merged_ids(session)
    campaigns.update_campaign(
        session,
        actor,
        campaign_id=campaign.id,
        title=campaign.title,
        addressee=campaign.addressee,
        summary={},
        order_rule=source.order_rule,
        collects_works=collects_works or source.collects_works,
        strict=source.strict,
    )
    options = source.letter_options
    if campaign.addressee["names"] != source.addressee["names"]:
        options = replace(options, recipient_language="")
    if campaign.addressee["names"] != get_letter_addressee(session, original)["names"]:
        options = replace(options, cites_list=False)
    issuers = {merged.get(key, key) for key in source.issuers}
    campaigns.set_letter_options(session, actor, campaign_id=campaign.id, options=options, issuers=issuers)
    drafts.store_signers(session, letter.id, _list_signers(session, actor, original, merged))
    terms.copy_terms(session, actor, source_id=letter_id, letter_id=letter.id, merged=merged)
    return letter


def _list_signers(
    session: Session, actor: Actor, original: drafting.LetterView, merged: Mapping[str, str]
) -> list[Signer]:
    """Return a signer for each remaining member that was asked, so the list reveals nobody's answer."""
    planned = inspect_signers(session, actor, original, drafts.list_planned_signers(session, original.id))
    issue, asked = find_letter_issue(session, original.id), set[str]()
    supplement_ids = list_supplement_ids(session, original.campaign_id, issue.reference) if issue else []
    for letter_id in (original.id, *supplement_ids):
        asked.update(list_letter_requests(session, actor, letter_id=letter_id))
        for view in list_letter_rounds(session, letter_id)[:1]:
            asked |= {line.member_id for line in get_roll(session, view.id)}
    if not (asked or planned):
        asked.update(get_latest_signers(session, actor, campaign_id=original.campaign_id))
    listed = {match.key: replace(match.signer, member_id=match.key) for match in planned if match.member}
    member_ids = {merged.get(key, key) for key in (*asked, *listed)}
    current = [
        signer if signer.email or signer.member_id in asked else listed.get(signer.member_id or "", signer)
        for signer in drafts.suggest_signers(session, actor)
        if signer.member_id in member_ids
    ]
    return [*current, *(match.signer for match in planned if not match.member)]
