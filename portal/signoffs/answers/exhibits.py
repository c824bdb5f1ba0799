"""What a company that is asked to sign or comment may read of the exhibits. The caller checks the letter."""

from contextlib import suppress
from dataclasses import dataclass, replace

from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.campaigns.participation import get_participant
from portal.campaigns.sharing import is_withheld
from portal.core.actor import Actor
from portal.core.assurance import Assurance
from portal.core.errors import NotFound
from portal.core.letter.frame import Exhibit, Frame
from portal.core.permissions import Permission
from portal.evidence import service as evidence
from portal.signoffs.requests.scope import is_in_scope


@dataclass(frozen=True)
class ListedExhibit:
    """An exhibit of a letter for one reader. ``file`` is set only if the reader may open it.

    ``printed`` is its description in the frame. ``needs_code``: confirming one's identity may show more.
    """

    printed: Exhibit
    is_described: bool
    is_removed: bool
    needs_code: bool
    file: evidence.ExhibitView | None


def as_link_reader(actor: Actor) -> Actor:
    """Return the actor for a link without a code, which has no company or role, whoever is signed in."""
    return replace(actor, member_id=None, roles=frozenset(), grant=None)


def has_confirmed_identity(session: Session, actor: Actor, campaign_id: str) -> bool:
    """Return True if the reader has signed in, or has entered a code that the case accepts."""
    return actor.may(Permission.works_read) and (
        actor.grant is None or is_in_scope(session, actor.grant, "works.show", {"campaign_id": campaign_id})
    )


def _has_left(session: Session, actor: Actor, campaign_id: str) -> bool:
    """Return True if the reader's company has left the association, or has no part in the case any more."""
    with suppress(NotFound):
        return actor.has_left or get_participant(session, campaign_id, actor.member_id or "").state == "left"
    return not actor.is_staff


def list_letter_exhibits(
    session: Session, actor: Actor, campaign_id: str, frame: Frame
) -> list[ListedExhibit]:
    """Return the frame's exhibits. Removing, hiding or limiting one since takes effect at once.

    A link can be forwarded, so it shows none that is for the recipient only, and none at Strict assurance.
    Of the others' files, it opens only enclosures. A company that has left sees no more than a link.
    """
    if not frame["exhibits"]:
        return []
    is_identified = has_confirmed_identity(session, actor, campaign_id) and not _has_left(
        session, actor, campaign_id
    )
    is_standard_link = (
        not (is_identified and actor.roles)
        and campaigns.get_campaign_assurance(session, campaign_id) is Assurance.standard
    )
    views = {view.number: view for view in evidence.load_exhibits(session, campaign_id, include_removed=True)}
    current = {view.number for view in evidence.load_letter_exhibits(session, campaign_id)}
    listed = []
    for printed in frame["exhibits"]:
        view, is_removed = views[printed["number"]], printed["number"] not in current
        is_public = is_standard_link and not (view.addressee_only or printed.get("addressee_only"))
        is_described = (
            (is_identified or is_public)
            and evidence.is_shared(session, actor, view)
            and not is_withheld(session, actor, campaign_id, printed)
        )
        opens = is_described and not is_removed and (is_identified or view.is_enclosure)
        may_show_more = (is_described or not is_public) and not (opens or is_removed or view.offered_by)
        needs_code = may_show_more and not actor.roles
        listed.append(ListedExhibit(printed, is_described, is_removed, needs_code, view if opens else None))
    return listed


def get_exhibit_file(
    session: Session, actor: Actor, campaign_id: str, frame: Frame, number: int | None
) -> evidence.ExhibitView:
    """Return the frame's exhibit with this number. Raises `NotFound` unless the reader may open its file."""
    for exhibit in list_letter_exhibits(session, actor, campaign_id, frame):
        if exhibit.file and exhibit.file.number == number:
            return exhibit.file
    raise NotFound
