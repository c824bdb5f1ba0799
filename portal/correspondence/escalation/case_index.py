"""Help counsel find a file in the litigation bundle: readable names, the list of exhibits and the README."""

import re
import unicodedata
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Final

from sqlalchemy.orm import Session

from portal.core.actor import Actor
from portal.core.i18n.messages import get_localized_text, msg
from portal.evidence import service as evidence
from portal.letters.bundles import archive
from portal.letters.dto import IssueView
from portal.letters.record.redaction import is_exhibit_withheld
from portal.members.registry.service import get_association, member_names
from portal.works.formats.spreadsheet_export import write_safe_csv

NOTES_FOLDER: Final = "not-for-filing"
LINKED_FOLDER: Final = "linked-cases"
NOTES_HEADING: Final = msg(
    "Staff’s notes, members’ reasons and voided entries, with their files. Do not file or disclose them."
)
_MAX_NAME_LENGTH: Final = 60
"""In characters. At four bytes each, a name still fits the usual limit of 255 bytes."""
_EDITION_LABELS: Final = {"addressee": msg("Recipient edition"), "public": msg("Public edition")}
_EXHIBIT_HEADINGS: Final = (
    msg("No."),
    msg("Title"),
    msg("Original file name"),
    msg("Path in this bundle"),
    msg("Supplied by"),
    msg("Printed in"),
)
_CONTENTS: Final = (
    ("chronology.{language}.txt", msg("What happened and when, and the status of each demand. Start here.")),
    (
        "{reference}/",
        msg(
            "The sealed letter or supplement, with any schedule of works: the recipient edition in "
            "addressee/ and the public edition in public/."
        ),
    ),
    (
        "correspondence/",
        msg("Responses, proofs of delivery, scanned answers and other attachments, named by date and event."),
    ),
    (
        "exhibit-list.csv",
        msg("Each exhibit, where its original file is, who supplied it and which editions print it."),
    ),
    ("exhibits/", msg("Exhibits that no letter encloses.")),
    (
        "answers.{language}.txt",
        msg(
            "Each company’s answers, with the paths of its receipts and proof of authority. Receipts give "
            "times in UTC in English and in Japan time in Japanese, so their dates can differ from this "
            "list’s."
        ),
    ),
    (
        "{reference}/association/",
        msg("The certificate of approval, exhibit files, cover emails and, in answers/, printable receipts."),
    ),
    (f"{LINKED_FOLDER}/", msg("The linked cases, to other recipients. Each is arranged like this bundle.")),
    (f"{NOTES_FOLDER}/", NOTES_HEADING),
    ("mandates.json", msg("Members’ mandates to negotiate.")),
    ("opinions.json", msg("Counsel’s opinions on joint negotiation.")),
    ("{reference}/checking/", archive.FOLDERS["checking"]),
    ("SHA256SUMS", msg("Every file’s path and hash. To check for damage, run: sha256sum -c SHA256SUMS")),
)
_DUPLICATES: Final = (
    msg("Files that appear more than once"),
    msg("Each letter’s folder is complete, so it repeats exhibits and keys that another letter also uses."),
    msg("A supplement has its own folder, and a copy in the supplements/ folder of its letter."),
    msg(
        "association/answers/ has each answer, as a PDF receipt and as JSON for programs, except those with "
        "a reason, which are in not-for-filing/. "
        "association/receipts/ repeats the JSON of the answers that count."
    ),
    msg(
        "If any answer has a reason, the certificates, full records and receipts/ are in not-for-filing/ too."
    ),
    msg("A file that came with an enquiry can be both an attachment and an exhibit."),
)


def choose_path(folder: str, title: str, extension: str, taken: Iterable[str]) -> str:
    """Return a path named after the untrusted *title*, which keeps its letters and digits in any script.

    It is numbered if it matches one of *taken*, ignoring case as Windows and macOS do.
    """
    name = re.sub(r"\W+", "-", unicodedata.normalize("NFKC", title))[:_MAX_NAME_LENGTH].strip("-")
    used = {path.casefold() for path in taken}
    path, number = f"{folder}/{name}{extension}", 1
    while path.casefold() in used:
        number += 1
        path = f"{folder}/{name}-{number}{extension}"
    return path


def get_exhibit_path(exhibit: evidence.ExhibitView) -> str:
    """Return an exhibit's path in the bundle, or in the association folder of a letter that encloses it."""
    return f"exhibits/exhibit-{exhibit.number:03d}{archive.get_safe_extension(exhibit.file_name)}"


def write_exhibit_list(
    session: Session, actor: Actor, campaign_id: str, issues: Sequence[IssueView], paths: Collection[str]
) -> bytes:
    """Return a CSV table of the exhibits whose files are among *paths*, which the actor may thus read."""
    exhibits = evidence.load_exhibits(session, campaign_id, include_removed=True)
    names = member_names(session, {one.offered_by for one in exhibits if one.offered_by})
    association = get_association(session).names
    rows: list[list[str | int]] = [[heading.render(actor.language) for heading in _EXHIBIT_HEADINGS]]
    for exhibit in exhibits:
        name = get_exhibit_path(exhibit)
        if copies := [path for path in paths if path.endswith(name)]:
            supplier = names.get(exhibit.offered_by) if exhibit.offered_by else association
            editions = "; ".join(_iter_printing_editions(exhibit.number, issues, actor.language))
            rows.append(
                [
                    exhibit.number,
                    get_localized_text(exhibit.title, actor.language),
                    exhibit.file_name,
                    min(copies, key=len),
                    get_localized_text(supplier, actor.language),
                    editions or msg("Not printed").render(actor.language),
                ]
            )
    return write_safe_csv(rows)


def _iter_printing_editions(number: int, issues: Iterable[IssueView], language: str) -> Iterator[str]:
    for issue in issues:
        for view in issue.editions:
            if any(
                one["number"] == number and not is_exhibit_withheld(one)
                for one in view.projection["exhibits"]
            ):
                yield f"{issue.reference} {_EDITION_LABELS[view.edition].render(language)}"


def build_case_readme(issues: Sequence[IssueView], paths: Collection[str], languages: Iterable[str]) -> bytes:
    """Describe what *paths* contain, in the order in which counsel needs it."""
    references = [archive.sanitize_file_name(issue.reference) for issue in issues]
    lines = []
    for language in languages:
        lines += [msg("Litigation bundle").render(language), ""]
        lines += [archive.FOLDERS["association"].render(language), ""]
        for pattern, description in _CONTENTS:
            names = dict.fromkeys(pattern.format(language=language, reference=one) for one in references)
            if found := [name for name in names if any(path.startswith(name) for path in paths)]:
                lines += [*found, f"  {description.render(language)}", ""]
        lines += ["\n  - ".join(line.render(language) for line in _DUPLICATES), "", ""]
    return "\n".join(lines).encode()
