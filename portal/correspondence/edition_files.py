"""Decide which exhibits' files may go with an edition of a letter. The caller checks access."""

from __future__ import annotations

from dataclasses import dataclass

from sqlalchemy.orm import Session

from portal.campaigns.sharing import is_hidden
from portal.evidence.service import ExhibitView, load_exhibits, map_exhibit_texts
from portal.letters.dto import EditionView, IssueView
from portal.letters.file_names import build_exhibit_name
from portal.letters.register.queries import get_issue_row


@dataclass(frozen=True)
class EditionFile:
    """An exhibit's file, and the ``name`` under which a PDF is attached."""

    exhibit: ExhibitView
    name: str
    is_printed: bool = True


def list_edition_files(
    session: Session, issue: IssueView, edition: EditionView, *, with_later: bool = False
) -> tuple[EditionFile, ...]:
    """Return the files of staff's own exhibits that the edition prints whole and that are not hidden.

    A member's original is never among them, because it can identify the company. Nor is an exhibit that staff
    have since removed or, for the public edition, limited to the recipient.
    *with_later* adds the enclosures that are not in the letter, for a further email.
    """
    whole = get_issue_row(session, issue.id).record.get("exhibits", ())
    printed = {one["number"]: one for one in edition.projection.get("exhibits", ()) if one in whole}
    in_letter = {one["number"] for one in whole}
    return tuple(
        EditionFile(
            exhibit,
            build_exhibit_name(edition.projection, printed.get(exhibit.number, vars(exhibit))),
            exhibit.number in printed,
        )
        for exhibit in (load_exhibits(session, issue.campaign_id) if printed or with_later else ())
        if (
            exhibit.number in printed
            or (with_later and exhibit.is_enclosure and exhibit.number not in in_letter)
        )
        and not exhibit.offered_by
        and not (exhibit.addressee_only and edition.edition == "public")
        and not is_hidden(session, issue.campaign_id, list(map_exhibit_texts(vars(exhibit))))
    )
