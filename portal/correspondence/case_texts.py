"""List every text that staff typed for others in a case. The caller checks access."""

from collections.abc import Iterator
from dataclasses import dataclass

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.campaigns.service import load_campaign
from portal.campaigns.sharing import list_strings
from portal.core.digest import digest_of
from portal.core.i18n.messages import LazyMessage, msg
from portal.correspondence.models import Delivery, Inquiry, Response
from portal.drafting.shared_texts import list_draft_notes, map_private_answers
from portal.evidence.service import list_staying_texts, load_exhibits, map_exhibit_texts
from portal.letters.register.case_names import list_sealed_ids
from portal.letters.register.published_texts import list_press_lines, list_register_texts
from portal.signoffs.rounds.case_queries import list_frames, list_round_notes


@dataclass(frozen=True, kw_only=True)
class CaseText:
    """A stored text. ``key`` hides it in `campaigns.sharing`: it is an entry's ID, or else the text itself.

    ``reader_id`` is set if it was written for one company, ``edit_issue_id`` if it is a response,
    and ``press_issue_id`` if it is a line of a press statement. An exhibit's work ``is_title``.
    """

    label: LazyMessage
    key: str
    content: str
    reader_id: str | None = None
    is_public: bool = False
    edit_issue_id: str | None = None
    press_issue_id: str | None = None
    is_exhibit: bool = False
    is_title: bool = False
    is_short_name: bool = False

    @property
    def digest(self) -> str:
        """Identifies the text in a form."""
        return digest_of([self.key, self.content, self.reader_id, self.is_public, self.press_issue_id])


def list_case_texts(session: Session, campaign_id: str) -> list[CaseText]:
    """Return the distinct texts, correspondence first, except those of exhibits that cannot be hidden."""
    sources = (_iter_entries, _iter_notes, _iter_exhibits, _iter_public_texts)
    texts = {text.digest: text for source in sources for text in source(session, campaign_id)}
    staying = list_staying_texts(session, campaign_id)
    return [text for text in texts.values() if text.is_public or text.key not in staying]


def join_response_texts(reply: Response) -> str:
    """Return the typed text that members can read of a shared response."""
    file_name = reply.file_name if reply.is_file_shared else None
    return "\n".join(list_strings([reply.from_text, reply.summary, file_name]))


def _iter_entries(session: Session, campaign_id: str) -> Iterator[CaseText]:
    issue_ids = list_sealed_ids(session, campaign_id)
    responses = sa.select(Response).where(Response.issue_id.in_(issue_ids), Response.void_reason.is_(None))
    for reply in session.scalars(responses.where(Response.is_shared_with_members).order_by(Response.id)):
        content = join_response_texts(reply)
        yield CaseText(label=msg("Response"), key=reply.id, content=content, edit_issue_id=reply.issue_id)
    deliveries = sa.select(Delivery).where(Delivery.issue_id.in_(issue_ids), Delivery.void_reason.is_(None))
    for sent in session.scalars(deliveries.where(Delivery.is_copy.is_not(True)).order_by(Delivery.id)):
        slip_name = sent.slip_name if sent.is_slip_shared else None
        proof_name = sent.proof_name if sent.is_proof_shared else None
        content = "\n".join(list_strings([sent.to_text, sent.tracking, slip_name, proof_name]))
        yield CaseText(label=msg("Delivery"), key=sent.id, content=content)
    for row in session.scalars(sa.select(Inquiry).filter_by(campaign_id=campaign_id).order_by(Inquiry.id)):
        yield CaseText(label=msg("Answer"), key=row.id, content=row.answer or "", reader_id=row.member_id)


def _iter_notes(session: Session, campaign_id: str) -> Iterator[CaseText]:
    readers = map_private_answers(session, campaign_id)
    for label, notes in list_draft_notes(session, campaign_id):
        yield from (
            CaseText(label=label, key=text, content=text, reader_id=readers.get(text))
            for text in sorted(set(list_strings(notes)))
        )
    for label, values in (
        (msg("Summary"), load_campaign(session, campaign_id).summary),
        *list_round_notes(session, campaign_id),
    ):
        yield from (
            CaseText(label=label, key=text, content=text) for text in sorted(set(list_strings(values)))
        )


def _iter_exhibits(session: Session, campaign_id: str) -> Iterator[CaseText]:
    """Include the descriptions that rounds froze. Members' evidence follows their consent alone."""
    exhibits = load_exhibits(session, campaign_id, include_removed=True)
    offered = {view.number for view in exhibits if view.offered_by}
    frozen = (exhibit for frame in list_frames(session, campaign_id) for exhibit in frame.get("exhibits", ()))
    for exhibit in (*frozen, *map(vars, exhibits)):
        if exhibit["number"] not in offered:
            label = msg("Exhibit %(n)s", n=exhibit["number"])
            for key, content in map_exhibit_texts(exhibit).items():
                yield CaseText(
                    label=label,
                    key=key,
                    content=content,
                    is_exhibit=True,
                    is_title=key == exhibit.get("work"),
                )


def _iter_public_texts(session: Session, campaign_id: str) -> Iterator[CaseText]:
    for issue_id, line in list_press_lines(session, campaign_id):
        yield CaseText(
            label=msg("Press statement"), key=line, content=line, is_public=True, press_issue_id=issue_id
        )
    for text in list_strings(list_register_texts(session, campaign_id)):
        yield CaseText(label=msg("Public page"), key=text, content=text, is_public=True)
    for name in list_strings(load_campaign(session, campaign_id).short_names):
        yield CaseText(label=msg("Short name"), key=name, content=name, is_public=True, is_short_name=True)
