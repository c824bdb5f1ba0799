"""Start a new case from an earlier letter or case, with its settings and its companies' current signers."""

from collections.abc import Collection
from dataclasses import replace

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.campaigns.sources import record_source
from portal.core.actor import Actor
from portal.core.letter.address_blocks import is_same_address
from portal.core.letter.addressee import Addressee
from portal.drafting import service as drafting
from portal.drafting.readdressing import get_letter_addressee
from portal.evidence.copies import copy_exhibits
from portal.lib.storage.store import FileStore
from portal.members.member_merge import map_merged_ids
from portal.sending import drafts, terms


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
    if not is_same_address(campaign.addressee, get_letter_addressee(session, original)):
        options = replace(options, recipient_language="", cites_list=False)
    issuers = {merged.get(key, key) for key in source.issuers}
    campaigns.set_letter_options(session, actor, campaign_id=campaign.id, options=options, issuers=issuers)
    drafts.store_signers(session, letter.id, drafts.list_copied_signers(session, actor, original, merged))
    terms.copy_terms(session, actor, source_id=letter_id, letter_id=letter.id, merged=merged)
    return letter


def link_case(
    session: Session,
    actor: Actor,
    campaign_id: str,
    source: campaigns.CampaignView,
    *,
    exhibit_ids: Collection[str],
    files: FileStore,
) -> None:
    """Make a new case the *source*'s letter to someone else, with the chosen exhibits.

    It inherits the questions about secrets and any Strict assurance. `drafts.list_signers` ticks the same
    companies.
    """
    record_source(session, campaign_id, source.id, is_linked=True)
    if source.strict:
        campaign = campaigns.load_campaign(session, campaign_id)
        unchanged = {key: getattr(campaign, key) for key in ("title", "addressee", "summary", "order_rule")}
        campaigns.update_campaign(session, actor, campaign_id=campaign_id, strict=True, **unchanged)
    copy_exhibits(session, actor, source_id=source.id, campaign_id=campaign_id, ids=exhibit_ids, files=files)
