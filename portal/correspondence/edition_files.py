"""Decide which exhibits' files may go with an edition of a letter. The caller checks access."""

from dataclasses import dataclass

from sqlalchemy.orm import Session, object_session

from portal.campaigns.sharing import is_hidden
from portal.correspondence.models import Delivery
from portal.evidence.service import ExhibitView, load_exhibits, map_exhibit_texts
from portal.letters.dto import EditionView, IssueView
from portal.letters.file_names import build_exhibit_name
from portal.letters.record.redaction import is_exhibit_withheld
from portal.letters.register.queries import get_issue_row


@dataclass(frozen=True)
class EditionFile:
    """An exhibit's file, and the ``name`` under which a PDF is attached."""

    exhibit: ExhibitView
    name: str
    is_printed: bool = True
    is_confidential: bool = False
    """Whether it may go only with the recipient edition."""


def list_edition_files(session: Session, issue: IssueView, edition: EditionView) -> tuple[EditionFile, ...]:
    """Return the files of staff's own exhibits that the edition prints whole and that are not hidden.

    A member's original is never among them, because it can identify the company. Nor is an exhibit that staff
    have since removed or, for the public edition, limited to the recipient. One that was sealed as
    recipient-only may be hidden from members, and still goes to the recipient.
    """
    whole = get_issue_row(session, issue.id).record.get("exhibits", ())
    printed = {one["number"]: one for one in edition.projection.get("exhibits", ()) if one in whole}
    return tuple(
        EditionFile(
            exhibit,
            build_exhibit_name(edition.projection, printed[exhibit.number]),
            is_confidential=exhibit.addressee_only,
        )
        for exhibit in (load_exhibits(session, issue.campaign_id) if printed else ())
        if exhibit.number in printed
        and not exhibit.offered_by
        and not (exhibit.addressee_only and edition.edition == "public")
        and (printed[exhibit.number].get("addressee_only") or not _is_hidden(session, exhibit))
    )


def list_missing_numbers(session: Session, issue: IssueView, edition: EditionView) -> list[int]:
    """Return the numbers of the edition's enclosures whose files may no longer go with it."""
    printed = {
        one["number"] for one in edition.projection.get("exhibits", ()) if not is_exhibit_withheld(one)
    }
    printed -= {file.exhibit.number for file in list_edition_files(session, issue, edition)}
    exhibits = load_exhibits(session, issue.campaign_id, include_removed=True) if printed else ()
    return [
        one.number for one in exhibits if one.number in printed and one.is_enclosure and not one.offered_by
    ]


def split_later_files(
    session: Session, issue: IssueView, edition: EditionView
) -> tuple[list[EditionFile], list[int], list[int]]:
    """Return staff's enclosures outside the letter that may go with the edition, and the others' numbers.

    One that is recipient-only, or hidden from members, goes only with the recipient edition. The third list
    has the numbers of staff's exhibits outside the letter that are not enclosures.
    """
    in_letter = {one["number"] for one in get_issue_row(session, issue.id).record.get("exhibits", ())}
    files, withheld, unenclosed = [], [], []
    for exhibit in load_exhibits(session, issue.campaign_id):
        if exhibit.offered_by or exhibit.number in in_letter:
            continue
        is_confidential = exhibit.addressee_only or _is_hidden(session, exhibit)
        if not exhibit.is_enclosure:
            unenclosed.append(exhibit.number)
        elif edition.edition == "public" and is_confidential:
            withheld.append(exhibit.number)
        else:
            name = build_exhibit_name(
                edition.projection,
                {"number": exhibit.number, "title": exhibit.title, "addressee_only": exhibit.addressee_only},
            )
            files.append(EditionFile(exhibit, name, is_printed=False, is_confidential=is_confidential))
    return files, withheld, unenclosed


def has_unsealed_copy(delivery: Delivery) -> bool:
    """Return whether the first of a delivery's ``exhibit_files`` is the current copy, and not an exhibit."""
    if not (delivery.is_copy and delivery.exhibit_files):
        return False
    session = object_session(delivery)
    assert session is not None
    campaign_id = get_issue_row(session, delivery.issue_id).campaign_id
    exhibits = load_exhibits(session, campaign_id, include_removed=True)
    return delivery.exhibit_files[0]["digest"] not in {exhibit.sha256 for exhibit in exhibits}


def _is_hidden(session: Session, exhibit: ExhibitView) -> bool:
    return is_hidden(session, exhibit.campaign_id, list(map_exhibit_texts(vars(exhibit))))
