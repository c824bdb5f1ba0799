"""Decide which exhibits' files may go with an edition of a letter. The caller checks access."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from sqlalchemy.orm import Session

from portal.campaigns.secrets import PUBLIC, SecretSearch
from portal.campaigns.sharing import is_hidden
from portal.campaigns.signing_rounds import prints_exhibits_as_shown
from portal.evidence.service import ExhibitView, load_exhibits, map_exhibit_texts
from portal.letters.dto import EditionView, IssueView
from portal.letters.file_names import build_exhibit_name
from portal.letters.issuance.edition_terms import iter_shown
from portal.letters.issuance.snapshot import deserialize_scheduled_work
from portal.letters.record.schema import EditionKind
from portal.letters.register.queries import get_issue_row
from portal.lib.mentions import Term


@dataclass(frozen=True)
class EditionFile:
    """An exhibit's file, and the ``name`` under which a PDF is attached."""

    exhibit: ExhibitView
    name: str
    is_printed: bool = True


def list_edition_files(session: Session, issue: IssueView, edition: EditionView) -> tuple[EditionFile, ...]:
    """Return the files of staff's own exhibits that the edition prints whole and that are not hidden.

    A member's original is never among them, because it can identify the company. Nor is an exhibit that staff
    have since removed or, for the public edition, limited to the recipient.
    """
    whole = get_issue_row(session, issue.id).record.get("exhibits", ())
    printed = {one["number"]: one for one in edition.projection.get("exhibits", ()) if one in whole}
    return tuple(
        EditionFile(exhibit, build_exhibit_name(edition.projection, printed[exhibit.number]))
        for exhibit in (load_exhibits(session, issue.campaign_id) if printed else ())
        if exhibit.number in printed
        and not exhibit.offered_by
        and not (exhibit.addressee_only and edition.edition == "public")
        and not is_hidden(session, issue.campaign_id, list(map_exhibit_texts(vars(exhibit))))
    )


def split_later_files(
    session: Session, issue: IssueView, edition: EditionView, supplements: Sequence[IssueView]
) -> tuple[list[EditionFile], list[int], list[int]]:
    """Return staff's enclosures outside the letter that may go with the edition, and the others' numbers.

    One that is hidden from members goes only with the recipient edition, and only if that edition of the
    letter or its attached *supplements* shows every secret in it. The third list has the numbers of
    staff's exhibits outside the letter that are not enclosures.
    """
    in_letter = {one["number"] for one in get_issue_row(session, issue.id).record.get("exhibits", ())}
    files, withheld, unenclosed = [], [], []
    for exhibit in load_exhibits(session, issue.campaign_id):
        if exhibit.offered_by or exhibit.number in in_letter:
            continue
        if not exhibit.is_enclosure:
            unenclosed.append(exhibit.number)
            continue
        texts = map_exhibit_texts(vars(exhibit))
        hidden = [key for key in texts if is_hidden(session, issue.campaign_id, key)]
        if edition.edition == "public":
            is_allowed = not (hidden or exhibit.addressee_only)
        else:
            is_allowed = not hidden or _is_known_to_recipient(session, exhibit, hidden, (issue, *supplements))
        if is_allowed:
            name = build_exhibit_name(edition.projection, vars(exhibit))
            files.append(EditionFile(exhibit, name, is_printed=False))
        else:
            withheld.append(exhibit.number)
    return files, withheld, unenclosed


def _is_known_to_recipient(
    session: Session, exhibit: ExhibitView, hidden: Sequence[str], issues: Sequence[IssueView]
) -> bool:
    """Return True if the recipient editions of the *issues* show every secret that the exhibit may mention.

    Return False if its file could not be searched, or if no secret explains one of its *hidden* texts.
    """
    may_be_omitted = not prints_exhibits_as_shown(session, exhibit.campaign_id)
    search = SecretSearch(session, exhibit.campaign_id, PUBLIC, is_exhibit=may_be_omitted)
    found = {
        key: search.find(text, is_title=key == exhibit.work)
        for key, text in map_exhibit_texts(vars(exhibit)).items()
    }
    if not exhibit.file_text or not all(found[key] for key in hidden):
        return False
    rows = [get_issue_row(session, issue.id) for issue in issues]
    letters = [(row.record, [*map(deserialize_scheduled_work, row.works)]) for row in rows]
    shown = (term for letter in letters for term in iter_shown(letter, EditionKind.addressee))
    mentioned = (mention.term for mentions in found.values() for mention in mentions)
    return _identify(mentioned) <= _identify(shown)


def _identify(terms: Iterable[Term]) -> set[tuple[str, str | None]]:
    """Return each owner's ID with its title, or with None for any form of its name."""
    return {(key, term.text if term.is_title else None) for term in terms for key in term.owner_ids}
