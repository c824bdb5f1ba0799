"""List every text that staff typed for others in a case. The caller checks access.

The texts belong to many features, so this module reads their models directly.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.campaigns.models import Campaign
from portal.campaigns.sharing import list_strings
from portal.core.digest import digest_of
from portal.core.i18n.messages import LazyMessage, msg
from portal.correspondence.models import Delivery, Inquiry, Response
from portal.drafting.models import Comment, Letter, Proposal, Revision
from portal.evidence.service import load_exhibits, map_exhibit_texts
from portal.letters.models import Issue, Notice, PressStatement
from portal.signoffs.models import DeadlineChange, Round
from portal.signoffs.requests.models import SignatureRequest
from portal.signoffs.rounds.case_queries import list_frames


@dataclass(frozen=True)
class CaseText:
    """A stored text. ``key`` hides it in `campaigns.sharing`: it is an entry's ID, or else the text itself.

    ``reader_id`` is set if it was written for one company, ``edit_issue_id`` if it is a response,
    and ``press_issue_id`` if it is a line of a press statement.
    """

    label: LazyMessage
    key: str
    content: str
    reader_id: str | None = None
    is_public: bool = False
    edit_issue_id: str | None = None
    press_issue_id: str | None = None

    @property
    def digest(self) -> str:
        """Identifies the text in a form."""
        return digest_of([self.key, self.content, self.reader_id, self.is_public, self.press_issue_id])


def list_case_texts(session: Session, campaign_id: str) -> list[CaseText]:
    """Return the distinct texts, correspondence first."""
    sources = (_iter_entries, _iter_notes, _iter_exhibits, _iter_public_texts)
    texts = {text.digest: text for source in sources for text in source(session, campaign_id)}
    return list(texts.values())


def _iter_entries(session: Session, campaign_id: str) -> Iterator[CaseText]:
    in_case = Issue.campaign_id == campaign_id
    responses = sa.select(Response).join(Issue).where(in_case, Response.void_reason.is_(None))
    for reply in session.scalars(responses.order_by(Response.id)):
        content = "\n".join(list_strings([reply.from_text, reply.summary, reply.file_name]))
        yield CaseText(msg("Response"), reply.id, content, edit_issue_id=reply.issue_id)
    deliveries = sa.select(Delivery).join(Issue).where(in_case, Delivery.void_reason.is_(None))
    for sent in session.scalars(deliveries.where(Delivery.is_copy.is_not(True)).order_by(Delivery.id)):
        content = "\n".join(list_strings([sent.to_text, sent.tracking, sent.slip_name, sent.proof_name]))
        yield CaseText(msg("Delivery"), sent.id, content)
    for row in session.scalars(sa.select(Inquiry).filter_by(campaign_id=campaign_id).order_by(Inquiry.id)):
        yield CaseText(msg("Answer"), row.id, row.answer or "", row.member_id)


def _iter_notes(session: Session, campaign_id: str) -> Iterator[CaseText]:
    shared_by_staff = Comment.member_id.is_(None), Comment.sharing == "shared", Comment.withdrawn_at.is_(None)
    for label, query in (
        (msg("Summary"), sa.select(Campaign.summary).join(Letter)),
        (msg("Changes and reasons"), sa.select(Revision.note).join(Letter)),
        (msg("Comment"), sa.select(Comment.text).join(Letter).where(*shared_by_staff)),
        (msg("Answer"), sa.select(Proposal.answer).join(Letter)),
        (msg("Message"), sa.select(SignatureRequest.message).join(Letter)),
        (msg("Reason"), sa.select(Round.close_reason).join(Letter)),
        (msg("Reason"), sa.select(DeadlineChange.reason).join(Round).join(Letter)),
    ):
        values = list(session.scalars(query.where(Letter.campaign_id == campaign_id)))
        yield from (CaseText(label, text, text) for text in sorted(set(list_strings(values))))


def _iter_exhibits(session: Session, campaign_id: str) -> Iterator[CaseText]:
    """Include the descriptions that rounds froze. Members' evidence follows their consent alone."""
    exhibits = load_exhibits(session, campaign_id, include_removed=True)
    offered = {view.number for view in exhibits if view.offered_by}
    frozen = (exhibit for frame in list_frames(session, campaign_id) for exhibit in frame.get("exhibits", ()))
    for exhibit in (*frozen, *map(vars, exhibits)):
        if exhibit["number"] not in offered:
            label = msg("Exhibit %(n)s", n=exhibit["number"])
            yield from (CaseText(label, *item) for item in map_exhibit_texts(exhibit).items())


def _iter_public_texts(session: Session, campaign_id: str) -> Iterator[CaseText]:
    in_case = Issue.campaign_id == campaign_id
    for press in session.scalars(sa.select(PressStatement).join(Issue).where(in_case)):
        for line in "\n".join(press.texts.values()).splitlines():
            yield CaseText(msg("Press statement"), line, line, is_public=True, press_issue_id=press.issue_id)
    rows = session.execute(sa.select(Issue.end_reason, Notice.text).outerjoin(Notice).where(in_case))
    for text in list_strings([*map(tuple, rows)]):
        yield CaseText(msg("Public page"), text, text, is_public=True)
