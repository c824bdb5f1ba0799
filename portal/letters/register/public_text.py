"""Check text that staff add to the public register after a letter is issued. The caller checks access."""

from __future__ import annotations

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.core.i18n.messages import LazyMessage, msg
from portal.letters.issuance.snapshot import deserialize_scheduled_work
from portal.letters.models import Issue
from portal.letters.record import editions, schema
from portal.letters.record.redaction import list_member_names
from portal.letters.register import queries
from portal.members import service as members
from portal.signoffs.disclosure.matcher import Matcher
from portal.signoffs.disclosure.passages import list_party_names


def check_public_text(session: Session, row: Issue, text: str) -> LazyMessage | None:
    """Return an error if *text* names a company or work that the letter's public pages do not show.

    The letter's supplements count, and for a supplement so does the letter that it supplements.
    """
    for mention in _build_matcher(session, row).find(text):
        # Rewording an entry costs little, so several words count even if they may be a coincidence.
        if mention.is_certain or " " in mention.term:
            return msg("%(name)s cannot be named publicly. Remove the name.", name=mention.term)
    return None


def _build_matcher(session: Session, row: Issue) -> Matcher:
    supplemented = row.record.get("supplements")
    original = queries.get_issue_by_reference(session, supplemented["reference"]) if supplemented else row
    participants = campaigns.list_participants(session, row.campaign_id)
    invited = members.roll_members(session, [participant.member_id for participant in participants])
    names = [name for member in invited for name in member.names.values()]
    visible_names, titles, visible_titles = list_party_names(row.record), [], []
    for letter in {original, row, *queries.list_sealed_supplements(session, original)}:
        works = [deserialize_scheduled_work(work) for work in letter.works]
        is_unpublished = letter is not row and letter.published_at is None
        content = editions.get_hidden_content(
            letter.record, schema.EditionKind.public, works, hide_all=is_unpublished
        )
        removed = queries.get_name_removals(queries.list_notices(session, letter.id), "public")
        for member in content.visible_members:
            (names if member["member"] in removed else visible_names).extend(list_member_names(member))
        names += [name for member in content.members for name in list_member_names(member)]
        titles += [title for work in content.works for title in work.all_titles]
        visible_titles += [title for work in content.visible_works for title in work.all_titles]
    return Matcher(names, titles, visible_names=visible_names, visible_titles=visible_titles)
