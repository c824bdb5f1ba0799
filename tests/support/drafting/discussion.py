"""Comment on the passages of a draft, and propose changes to them."""

import sqlalchemy as sa

from portal import db
from portal.core.actor import Actor
from portal.document import edits, plain_text
from portal.drafting import service
from portal.drafting.discussion import comments, policy, proposal_queries, proposals
from portal.drafting.models import ReadConfirmation
from portal.drafting.visibility import Audience
from tests.support.drafting.working_copy import edit_text, load_working_copy
from tests.support.rows import execute


def get_signatory(scenario, n=0):
    return scenario.signatories[scenario.member_ids[n]]


def get_latest_revision(scenario):
    return db.read(service.get_letter, scenario.staff, letter_id=scenario.letter_id).latest


def get_passage(scenario, language="en", section=1):
    """Return the location and text of a passage in the latest revision."""
    document = db.fetch(service.load_revision, get_latest_revision(scenario).id).document
    section = document.sections[language][section]
    return (section.id, section.blocks[0].id), section.blocks[0].text


def post_comment(scenario, actor, text="Too strong.", **kw):
    arguments = {
        "revision_id": get_latest_revision(scenario).id,
        "language": "en",
        "location": get_passage(scenario)[0],
        "quote": "",
        "audience": Audience.staff,
        **kw,
    }
    return db.run(comments.add_comment, actor, text=text, **arguments)


def set_sharing(scenario, shared, *, named=False):
    db.run(
        policy.set_discussion_rules,
        scenario.staff,
        campaign_id=scenario.campaign_id,
        shared=shared,
        named=named,
    )


def propose(scenario, *changes, actor=None, **kw):
    arguments = {"language": "en", "reason": "Clearer.", "audience": Audience.staff, **kw}
    return db.run(
        proposals.create_proposals,
        actor or get_signatory(scenario),
        revision_id=get_latest_revision(scenario).id,
        changes=changes,
        **arguments,
    )


def rewording(scenario, new="We ask for an answer.", language="en"):
    place, passage = get_passage(scenario, language)
    return edits.make_rewording(place, passage, new)


def get_working_text(scenario, language="en"):
    return plain_text.parse_source(load_working_copy(scenario.staff, scenario.letter_id)[language].text)


def edit_working_copy(scenario, change, language="en"):
    """Edit the working copy directly, as staff."""
    text = plain_text.text_to_source(
        edits.apply_changes(get_working_text(scenario, language), [change]), language
    )
    edit_text(scenario.staff, scenario.letter_id, lambda _old: text, language)


def list_proposals(scenario, actor=None):
    return db.read(
        proposal_queries.list_proposals, actor or scenario.staff, revision_id=get_latest_revision(scenario).id
    )


def store_read_confirmation(actor: Actor, revision_id: str) -> None:
    """Store that the actor confirmed reading the revision for their member."""
    reader = {"member_id": actor.member_id, "person_id": actor.person_id}
    execute(sa.insert(ReadConfirmation).values(revision_id=revision_id, at=actor.at, **reader))
