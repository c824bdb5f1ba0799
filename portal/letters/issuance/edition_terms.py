"""Collect the names and titles that an edition does not show. The caller checks access."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from sqlalchemy.orm import Session

from portal.campaigns.secrets import list_terms
from portal.evidence.offers import list_offered_titles
from portal.letters.record.editions import get_hidden_content
from portal.letters.record.redaction import list_member_names
from portal.letters.record.schema import VISIBLE_CONSENTS, EditionKind, ScheduledWork
from portal.lib.mentions import Term, TermIndex
from portal.members.aliases import map_aliases
from portal.signoffs.rounds.case_queries import list_roll_names
from portal.works.service import load_submitted_titles
from portal.works.submissions.service import map_submitters

Letter = tuple[Mapping[str, Any], Sequence[ScheduledWork]]
"""A full record and its works."""


@dataclass(frozen=True)
class EditionTerms:
    """What to search each part of an edition for.

    ``names`` has the companies that it does not name, ``text`` adds the secret titles, and ``exhibits`` every
    title that it neither lists nor prints in its text. Companies that did not sign count, or an omission
    would show who signed. ``withholding_ids`` are the companies that have any secret.
    """

    names: TermIndex
    text: TermIndex
    exhibits: TermIndex
    withholding_ids: frozenset[str]


def load_edition_terms(
    session: Session, campaign_id: str, edition: EditionKind, letter: Letter, sealed: Iterable[Letter]
) -> EditionTerms:
    """Return the terms for *letter*. What the *sealed* letters show stays shown, unless it is now secret."""
    full, works = letter
    secret = {*list_terms(session, campaign_id, edition=edition.value)[0]}
    texts = {term.text for term in secret}
    shown = {term for earlier in sealed for term in _iter_shown(earlier, edition) if term.text not in texts}
    shown.update(_iter_shown(letter, edition))
    # The list that a company signed may withhold more than its latest one.
    secret.update(
        Term(title, True, frozenset(work.owners))
        for work in works
        if work.consent not in VISIBLE_CONSENTS[edition]
        for title in work.all_titles
        if title not in texts
    )
    aliases = map_aliases(session)
    named_ids = {key for term in shown if not term.is_title for key in term.owner_ids}
    names = {term for term in secret if not term.is_title}
    for key, name in list_roll_names(session, campaign_id):
        terms = shown if key in named_ids else names
        terms.update(Term(text, False, frozenset({key})) for text in (name, *aliases.get(key, ())))
    in_exhibits = (*names, *secret, *_list_titles(session, campaign_id)) if full["exhibits"] else ()
    return EditionTerms(
        names=TermIndex(names, (term for term in shown if not term.is_title)),
        text=TermIndex(names | secret, shown),
        exhibits=TermIndex(set(in_exhibits) - shown, shown, [full["subject"], full["sections"]]),
        withholding_ids=frozenset(key for term in secret for key in term.owner_ids),
    )


def _iter_shown(letter: Letter, edition: EditionKind) -> Iterator[Term]:
    content = get_hidden_content(letter[0], edition, letter[1])
    yield from map(Term, content.parties)
    for member in content.visible_members:
        yield from (Term(name, False, frozenset({member["member"]})) for name in list_member_names(member))
    for work in content.visible_works:
        yield from (Term(title, True, frozenset(work.owners)) for title in work.all_titles)
    yield from (Term(title, True, frozenset({key})) for key, title in content.visible_offered)


def _list_titles(session: Session, campaign_id: str) -> list[Term]:
    submitters = map_submitters(session, campaign_id)
    rows = load_submitted_titles(session, list(submitters))
    titles = list_offered_titles(session, campaign_id) | {(submitters[key], title) for key, title, _ in rows}
    return [Term(title, True, frozenset({key})) for key, title in titles]
