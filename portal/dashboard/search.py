"""Global search across all features. Each feature limits its results to what the actor may see."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Any, Final

from rapidfuzz import fuzz, process
from sqlalchemy.orm import Session

from portal.campaigns import service as campaigns
from portal.core import normalization
from portal.core.actor import Actor, require_permission
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.normalization import Words
from portal.core.permissions import Permission
from portal.drafting import search as drafting_search
from portal.evidence import service as evidence
from portal.letters import service as letters
from portal.members import service as members
from portal.works import service as works
from portal.works.search import bigram_index

FEW: Final = 10
"""The number of results per kind when all kinds are shown."""
PAGE: Final = 20
LONGEST: Final = 100
_NEAR: Final = 75
"""The minimum similarity (0 to 100) of a “did you mean” suggestion."""


class Kind(StrEnum):
    """The kinds of search result, in display order."""

    campaigns = "campaigns"
    letters = "letters"
    members = "members"
    people = "people"
    works = "works"
    exhibits = "exhibits"


@dataclass(frozen=True)
class LetterHit:
    """A matching letter. ``issue`` is set if it has a reference number that the user may see."""

    letter: drafting_search.LetterTitle
    issue: letters.Reference | None


@dataclass(frozen=True)
class PersonHit:
    """A matching person, with only the seats that the user may see."""

    name: str
    email: str
    seats: tuple[members.SeatView, ...]


@dataclass(frozen=True)
class Group:
    """One page of the results of one kind, best match first.

    ``more`` means that the total exceeds ``found``. ``campaigns`` and ``companies`` map ids to the titles and
    names of the hits' owners.
    """

    kind: Kind
    hits: tuple[Any, ...]
    found: int
    more: bool
    campaigns: Mapping[str, Mapping[str, str]]
    companies: Mapping[str, Mapping[str, str]]


@dataclass(frozen=True)
class Results:
    """The non-empty result groups. If there are none, ``instead`` suggests similar names, by language."""

    words: Words
    groups: tuple[Group, ...]
    instead: tuple[Mapping[str, str], ...]


def trouble(text: str) -> LazyMessage | None:
    """Return why *text* cannot be searched for, or None. *text* must be stripped and not empty."""
    if len(text) > LONGEST:
        return msg("Search for at most %(most)s characters.", most=LONGEST)
    words = normalization.asked(text)
    if not words:
        return msg("Type a letter or a digit; signs alone are not searched for.")
    written = [word[0] for word in words]
    if all(len(term) == 1 for term in written) and not any(bigram_index.is_kanji(term) for term in written):
        return msg("Type at least two letters, or one kanji.")
    return None


def search(
    session: Session, act: Actor, *, text: str, kind: Kind | None = None, page: int = 1, few: int = FEW
) -> Results:
    """Search for *text* in what the actor may see. Return *few* of each kind, or a page of one *kind*."""
    require_permission(act, Permission.search_use)
    words = normalization.asked(text)
    first, number = (0, few) if kind is None else ((page - 1) * PAGE, PAGE)
    finders: dict[Kind, Finder] = {
        Kind.campaigns: _campaigns,
        Kind.letters: _letters,
        Kind.members: _members,
        Kind.people: _people,
        Kind.works: _works,
        Kind.exhibits: _exhibits,
    }
    groups = [
        finders[candidate](session, act, words, first, number)
        for candidate in Kind
        if kind in {None, candidate}
    ]
    full = tuple(group for group in groups if group.found)
    return Results(words, full, () if full or kind else _alike(session, act, text))


Finder = Callable[[Session, Actor, Words, int, int], Group]


# --- Search by kind ---


def _near(texts: Mapping[str, str], words: Words) -> list[str]:
    """Rank ids by their text: exact matches first, then prefix matches, and short texts before long ones."""
    return sorted(
        texts, key=lambda key: (normalization.rank(texts[key], words), len(texts[key]), texts[key], key)
    )


def _titles(session: Session, act: Actor) -> dict[str, Mapping[str, str]]:
    return {campaign.id: campaign.title for campaign in campaigns.list_for(session, act)}


def _campaigns(session: Session, act: Actor, words: Words, first: int, number: int) -> Group:
    matches = campaigns.find(session, act, words=words)
    views = {view.id: view for view, _ in matches}
    order = _near({view.id: text for view, text in matches}, words)
    hits = tuple(views[key] for key in order[first : first + number])
    return Group(Kind.campaigns, hits, len(matches), more=False, campaigns={}, companies={})


def _letters(session: Session, act: Actor, words: Words, first: int, number: int) -> Group:
    issues = {reference.letter_id: reference for reference in letters.references(session, act)}
    hits: dict[str, LetterHit] = {}
    texts: dict[str, str] = {}
    for letter in drafting_search.titles(session, act):
        issue = issues.get(letter.id)
        text = normalization.kept((*letter.title.values(), issue.reference if issue else ""))
        if normalization.contains(text, words):
            hits[letter.id], texts[letter.id] = LetterHit(letter, issue), text
    order = _near(texts, words)[first : first + number]
    titles = _titles(session, act) if order else {}
    return Group(
        Kind.letters, tuple(hits[key] for key in order), len(hits), more=False, campaigns=titles, companies={}
    )


def _members(session: Session, act: Actor, words: Words, first: int, number: int) -> Group:
    texts = members.find_members(session, act, words=words)
    order = _near(texts, words)[first : first + number]
    views = members.members(session, order)
    hits = tuple(views[key] for key in order)
    return Group(Kind.members, hits, len(texts), more=False, campaigns={}, companies={})


def _people(session: Session, act: Actor, words: Words, first: int, number: int) -> Group:
    texts = members.find_people(session, act, words=words)
    order = _near(texts, words)[first : first + number]
    seats = members.seats_of_people(session, act, person_ids=order)
    hits = tuple(
        PersonHit(seats[key][0].person_name, seats[key][0].email, seats[key]) for key in order if key in seats
    )
    return Group(Kind.people, hits, len(texts), more=False, campaigns={}, companies={})


def _works(session: Session, act: Actor, words: Words, first: int, number: int) -> Group:
    result = works.find_works(session, act, words=words, first=first, number=number)
    titles = _titles(session, act) if result.works else {}
    companies = members.member_names(session, {work.member_id for work in result.works})
    return Group(Kind.works, result.works, result.found, result.more, titles, companies)


def _exhibits(session: Session, act: Actor, words: Words, first: int, number: int) -> Group:
    matches = {exhibit.id: exhibit for exhibit in evidence.find(session, act, words=words)}
    order = _near({key: evidence.kept_of(exhibit) for key, exhibit in matches.items()}, words)[
        first : first + number
    ]
    titles = _titles(session, act) if order else {}
    hits = tuple(matches[exhibit_id] for exhibit_id in order)
    return Group(Kind.exhibits, hits, len(matches), more=False, campaigns=titles, companies={})


# --- Suggestions ---


def _alike(session: Session, act: Actor, text: str) -> tuple[Mapping[str, str], ...]:
    """Return the visible names of members, campaigns and people that are spelled like *text*."""
    texts: dict[tuple[Kind, str], str] = {}
    texts |= {
        (Kind.members, key): normalized
        for key, normalized in members.find_members(session, act, words=()).items()
    }
    texts |= {
        (Kind.people, key): normalized
        for key, normalized in members.find_people(session, act, words=()).items()
    }
    views = {view.id: view for view, _ in campaigns.find(session, act, words=())}
    texts |= {
        (Kind.campaigns, view.id): normalized for view, normalized in campaigns.find(session, act, words=())
    }
    order = nearest(text, texts)
    names = members.member_names(session, [key for kind, key in order if kind is Kind.members])
    seats = members.seats_of_people(
        session, act, person_ids=[key for kind, key in order if kind is Kind.people]
    )
    suggestions: list[Mapping[str, str]] = []
    for kind, key in order:
        if kind is Kind.members and key in names:
            suggestions.append(names[key])
        elif kind is Kind.people and key in seats:
            suggestions.append({"": seats[key][0].person_name})
        elif kind is Kind.campaigns:
            suggestions.append(views[key].title)
    return tuple(suggestions)


def nearest(text: str, kept: Mapping[tuple[Kind, str], str], *, most: int = 3) -> Sequence[tuple[Kind, str]]:
    """Return the keys of the normalized texts that best match *text* by spelling or sound, best first."""
    forms = {" ".join(normalization.letters(text)), " ".join(normalization.sounds(text))}
    scores: dict[tuple[Kind, str], float] = {}
    for form in forms:
        if len(form) < 3:
            continue
        longer = {key: candidate for key, candidate in kept.items() if len(candidate) >= len(form) - 1}
        for _candidate, score, key in process.extract(
            form, longer, scorer=fuzz.partial_ratio, score_cutoff=_NEAR, limit=most
        ):
            scores[key] = max(score, scores.get(key, 0.0))
    return sorted(scores, key=lambda key: (-scores[key], kept[key]))[:most]


def flat(results: Results, most: int) -> Iterable[tuple[Group, Any]]:
    """Return the first *most* hits, taken round-robin so that no kind crowds out the others."""
    turns = [
        (rank, number, group, hit)
        for number, group in enumerate(results.groups)
        for rank, hit in enumerate(group.hits)
    ]
    chosen = sorted(turns, key=lambda turn: turn[:2])[:most]
    return [
        (group, hit) for _rank, _number, group, hit in sorted(chosen, key=lambda turn: (turn[1], turn[0]))
    ]
