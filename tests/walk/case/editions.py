"""Compare a sealed document with what its signatories agreed to.

The closing audit finds what should have been withheld. This also finds what should have been printed.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from tests.support.audit import inventory
from tests.support.audit.contents import extract_text, normalize_text
from tests.support.audit.wishes import NOBODY, PUBLIC, REACH, RECIPIENT
from tests.walk.case.visits import Case
from tests.walk.people import COMPANIES, get_work_title


def check_editions(case: Case, phrases: Mapping[str, int]) -> Iterator[str]:
    """Check the newest document. *phrases* gives the widest audience of other text that it must print."""
    issue = inventory.list_rows("letter_issue")[-1]
    files = case.installation.app.extensions["rensho-house"].files
    texts = {
        edition.edition: extract_text(files.get(edition.file_digest))
        for edition in inventory.list_rows("letter_edition", issue_id=issue.id)
    }
    expected = dict(_list_consented(case, is_supplement="supplements" in issue.record)) | phrases
    for edition in ("public", "addressee") if RECIPIENT in expected.values() else ("public",):
        if edition not in texts:
            yield f"Not sealed: the {edition} edition of {issue.reference}"
    for edition, text in texts.items():
        for phrase, reach in expected.items():
            is_printed = normalize_text(phrase) in text
            if is_printed != (reach >= REACH[edition]):
                yield f"The {edition} edition of {issue.reference} {'prints' if is_printed else 'lacks'} “{phrase}”"


def _list_consented(case: Case, *, is_supplement: bool) -> Iterator[tuple[str, int]]:
    """Yield each name and title with its widest audience."""
    options = case.options
    for company, (naming, listing) in case.consents.items():
        reach = REACH[naming] if company in case.signatories else NOBODY
        if is_supplement and options.has("issuer") and company == case.parts.steady:
            continue  # A supplement may say who issued the letter.
        if company not in case.merged.values():
            yield case.merged.get(company, company), reach
        if options.has("works") and company in COMPANIES:
            yield get_work_title(company), min(reach, REACH[listing])
        if options.style == "signers" and company in case.signatories:
            yield case.find_signer(company).name, reach
    if options.has("officers"):
        yield case.chair.name, PUBLIC
