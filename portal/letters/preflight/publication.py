"""Make sure that a letter is published only as its text or questionnaire states."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import datetime
from typing import Final

from sqlalchemy.orm import Session

from portal.audit.recovery import find_recovery_since
from portal.core.digest import digest_of
from portal.core.errors import Conflict
from portal.core.i18n.messages import LazyMessage, join_messages, msg, multilingual_message
from portal.core.letter.record import FullRecord, SectionEntry, SignatoryEntry
from portal.drafting import service as drafting
from portal.drafting.composition.brief import Publication
from portal.drafting.composition.composer import PUBLICATION_CLAUSE_PREFIX
from portal.drafting.composition.library import load_current_clauses
from portal.evidence.service import ExhibitView, load_exhibits
from portal.letters.models import Edition, Issue
from portal.letters.preflight.disclosure import get_fix
from portal.letters.preflight.findings import Finding
from portal.letters.record import schema as records
from portal.letters.record.disclosure import Effect, find_disclosures
from portal.letters.record.supporters import list_all_named, replace_entries
from portal.letters.register.case_names import list_removed_ids, list_sealed_ids
from portal.letters.register.queries import get_name_removals, list_notices
from portal.members.member_merge import map_merged_ids
from portal.signoffs.answers.earlier_choices import find_earlier_choices
from portal.signoffs.disclosure.matcher import TermKind
from portal.signoffs.rounds.queries import get_round_row

_EARLIER_SENTENCES: Final = {
    Publication.letter: (
        "We intend to publish this letter without naming the Members.",
        "当団体は、賛同会員の名称を伏せて本書を公表する予定です。",
    ),
    Publication.names: (
        "We intend to publish this letter with the names of those Members that have agreed to be named.",
        "当団体は、公表に同意した賛同会員の名称とともに、本書を公表する予定です。",
    ),
}
"""The library's sentences in version 0.2, which stored letters still contain."""


def find_publication_choice(
    session: Session, letter_id: str, sections: Mapping[str, Sequence[SectionEntry]]
) -> Publication | None:
    """Return what is to be published of a letter with these *sections*, or None if that is undecided.

    The library's sentence about publication decides if the text has it, and otherwise the questionnaire
    does. A supplement follows its letter.
    """
    letter = drafting.load_letter(session, letter_id)
    if letter.supplements:
        letter = drafting.load_letter(session, get_round_row(session, letter.supplements.round_id).letter_id)
    if not letter.from_template:
        return None
    texts = [block["text"] for parts in sections.values() for part in parts for block in part["blocks"]]
    clauses = {clause.id: clause for clause in load_current_clauses(session)}
    for choice, old_sentences in _EARLIER_SENTENCES.items():
        sentences = (*clauses[f"{PUBLICATION_CLAUSE_PREFIX}{choice}"].text.values(), *old_sentences)
        if any(sentence in text for sentence in sentences for text in texts):
            return choice
    answer = letter.brief.get("publication")
    return Publication(answer) if answer else None


def apply_publication_choice(full: FullRecord, choice: Publication | None) -> FullRecord:
    """Return the record to issue. For a letter without names, only the addressee edition names anyone.

    Everything public is derived from each signatory's ``consent``, so that is what is narrowed. ``agreed``
    retains the member's own answer.
    """
    if choice is not Publication.letter:
        return full.copy()
    public, addressee = records.Consent.public.value, records.Consent.addressee.value
    return replace_entries(
        full,
        lambda entries: [
            {**entry, "consent": addressee, "agreed": public} if entry["consent"] == public else entry
            for entry in entries
        ],
    )


def check_publication(
    full: FullRecord, works: Sequence[records.ScheduledWork], choice: Publication | None
) -> Iterator[Finding]:
    """Report what a letter without names must hide, beyond what its members chose to hide."""
    if choice is not Publication.letter:
        return
    reported = {(mention.term, mention.part, mention.exhibit) for mention in find_disclosures(full, works)}
    for mention in find_disclosures(apply_publication_choice(full, choice), works):
        if (key := (mention.term, mention.part, mention.exhibit)) in reported:
            continue
        if mention.effect is Effect.omitted:
            reported.add(key)
            yield Finding("publication", mention.message, False, get_fix(mention))
        elif mention.effect is Effect.blocks and mention.kind is TermKind.company:
            reported.add(key)
            message = msg(
                "The letter will be published without member names, but it mentions %(name)s. Remove "
                "the name.",
                name=mention.term,
            )
            yield Finding("publication", message, True, get_fix(mention))


def find_publication_warning(session: Session, issue_id: str) -> LazyMessage | None:
    """Return why publishing a sealed letter needs a confirmation, or None. The caller checks access."""
    conflict = _find_choice_conflict(session, issue_id)
    issue = session.get(Issue, issue_id)
    if issue is not None and find_recovery_since(session, issue.reserved_at):
        conflict = msg(
            "This letter was restored from a backup. Check that it has not been withdrawn, and that no "
            "company has withdrawn its signature or removed its name, since the backup. %(other)s",
            other=conflict or "",
        )
    if issue is not None and (exhibits := list_narrowed_exhibits(session, issue)):
        conflict = msg(
            "The sealed public edition includes exhibits that were later removed or limited to the "
            "recipient: %(numbers)s. %(other)s",
            numbers=", ".join(str(exhibit.number) for exhibit in exhibits),
            other=conflict or "",
        )
    return conflict if issue is None else _add_narrowed_companies(session, issue, conflict)


def _add_narrowed_companies(
    session: Session, issue: Issue, warning: LazyMessage | None
) -> LazyMessage | None:
    removed = get_name_removals(list_notices(session, issue.id), "public")
    narrowed = list_narrowed_entries(session, issue, issue.reserved_at)
    if entries := [entry for entry in narrowed if entry["member"] not in removed]:
        warning = msg(
            "Since this letter was issued, %(companies)s withheld a name or works elsewhere in this "
            "campaign. Publishing releases the name and any works listed. %(other)s",
            companies=_join_names(entries),
            other=warning or "",
        )
    if removed:
        warning = msg(
            "A signatory has removed its name from the public page (%(companies)s), but publishing releases "
            "the sealed PDF, which still has its name and any works listed. %(other)s",
            companies=_join_names(
                entry for entry in list_all_named(issue.record) if entry["member"] in removed
            ),
            other=warning or "",
        )
    return warning


def find_later_withholding(session: Session, issue_ids: Iterable[str]) -> LazyMessage | None:
    """Warn of companies in these letters' public editions that have since chosen less on another letter.

    Leaving them out of a text would show that they signed that letter. The caller checks access.
    """
    entries = {
        entry["member"]: entry
        for row in (session.get_one(Issue, issue_id) for issue_id in issue_ids)
        for entry in list_narrowed_entries(session, row, row.reserved_at)
        if entry["member"] not in list_removed_ids(session, row.campaign_id)
    }
    if not entries:
        return None
    return msg(
        "After signing one letter publicly, %(companies)s withheld a name or works on another. "
        "This draft follows each letter’s public edition, so ask before you use that name.",
        companies=_join_names(entries.values()),
    )


def _join_names(entries: Iterable[SignatoryEntry]) -> LazyMessage:
    return join_messages([multilingual_message(entry["names"]) for entry in entries])


def list_narrowed_entries(session: Session, issue: Issue, since: datetime) -> list[SignatoryEntry]:
    """Return the publicly named entries of companies that withheld their name or works after *since*.

    They may have done so on any letter of the case. The caller checks access.
    """
    entries = [entry for entry in list_all_named(issue.record) if entry["consent"] == "public"]
    merged = map_merged_ids(session)
    ids = {key: "" for entry in entries for key in (entry["member"], merged.get(entry["member"])) if key}
    before = find_earlier_choices(session, issue.campaign_id, ids, until=since) if ids else {}
    now = find_earlier_choices(session, issue.campaign_id, ids) if ids else {}
    narrowed = {
        key
        for key, choices in now.items()
        for name in ("naming", "listing")
        if choices.get(name) not in {None, "public"} and before.get(key, {}).get(name) in {None, "public"}
    }
    return [entry for entry in entries if narrowed & {entry["member"], merged.get(entry["member"])}]


def list_narrowed_exhibits(session: Session, issue: Issue) -> list[ExhibitView]:
    """Return the exhibits that publishing would release, although staff have since removed or limited them.

    A supplement releases none, because its letter must be published first. The caller checks access.
    """
    public = {exhibit["number"] for exhibit in issue.record["exhibits"] if not exhibit.get("addressee_only")}
    if not public or "supplements" in issue.record:
        return []
    allowed = {view.number for view in load_exhibits(session, issue.campaign_id) if not view.addressee_only}
    exhibits = load_exhibits(session, issue.campaign_id, include_removed=True)
    return [view for view in exhibits if view.number in public - allowed]


def map_narrowed_exhibits(session: Session, campaign_id: str) -> dict[int, str]:
    """Return the reference of the case's last sealed letter for each of its `list_narrowed_exhibits`."""
    issues = (session.get_one(Issue, issue_id) for issue_id in list_sealed_ids(session, campaign_id))
    return {
        view.number: issue.reference for issue in issues for view in list_narrowed_exhibits(session, issue)
    }


def _find_choice_conflict(session: Session, issue_id: str) -> LazyMessage | None:
    edition = session.get(Edition, (issue_id, records.EditionKind.public.value))
    if edition is None:
        return None
    letter_id = session.get_one(Issue, issue_id).letter_id
    choice = find_publication_choice(session, letter_id, edition.projection["sections"])
    if choice is Publication.nothing:
        return msg("This letter was not drafted for publication.")
    if choice is Publication.letter and list_all_named(edition.projection):
        return msg(
            "This letter states that it is published without member names, but its public edition "
            "includes them."
        )
    return None


def digest_warning(warning: LazyMessage) -> str:
    """Return the value with which a form confirms this publication warning and no other."""
    return digest_of(warning.render("en"))


def require_publication_confirmed(session: Session, issue_id: str, *, confirmed: bool | str) -> None:
    """Raise `Conflict` if there is a publication warning that the user has not confirmed.

    A `digest_warning` confirms only the warning that a page showed. Any other true value confirms every one.
    """
    if confirmed and not str(confirmed).startswith("sha256:"):
        return
    warning = find_publication_warning(session, issue_id)
    if warning is not None and confirmed != digest_warning(warning):
        raise Conflict(msg("%(warning)s Tick the box to publish anyway.", warning=warning))
