"""One search over the rooms: what the acting person may see, and nothing else. Each room asks whose it is."""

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
"""So many of each kind on the page of all kinds."""
PAGE: Final = 20
LONGEST: Final = 100
_NEAR: Final = 75
"""From 0 to 100: how alike a name must be to be offered instead; below it, offers are guesses."""


class Kind(StrEnum):
    """What is looked for, in the order shown."""

    campaigns = "campaigns"
    letters = "letters"
    members = "members"
    people = "people"
    works = "works"
    exhibits = "exhibits"


@dataclass(frozen=True)
class LetterHit:
    """A letter; ``issue`` where it has a number that the reader may see."""

    letter: drafting_search.LetterTitle
    issue: letters.Reference | None


@dataclass(frozen=True)
class PersonHit:
    """Somebody with seats; only those that the reader may see."""

    name: str
    email: str
    seats: tuple[members.SeatView, ...]


@dataclass(frozen=True)
class Group:
    """What was found of one kind: some of it, the nearest first. ``more``: there is more than ``found``.

    ``campaigns`` and ``companies`` are titles and names by id, of what the hits belong to.
    """

    kind: Kind
    hits: tuple[Any, ...]
    found: int
    more: bool
    campaigns: Mapping[str, Mapping[str, str]]
    companies: Mapping[str, Mapping[str, str]]


@dataclass(frozen=True)
class Results:
    """Groups that are not empty; where all are, names that are spelt alike, by language."""

    words: Words
    groups: tuple[Group, ...]
    instead: tuple[Mapping[str, str], ...]


def trouble(text: str) -> LazyMessage | None:
    """Why nothing is looked for, or None. *text* is stripped and not empty."""
    if len(text) > LONGEST:
        return msg("Search for at most %(most)s characters.", most=LONGEST)
    words = normalization.asked(text)
    if not words:
        return msg("Type a letter or a digit; signs alone are not searched for.")
    written = [word[0] for word in words]
    if all(len(one) == 1 for one in written) and not any(bigram_index.is_kanji(one) for one in written):
        return msg("Type at least two letters, or one kanji.")
    return None


def search(
    session: Session, act: Actor, *, text: str, kind: Kind | None = None, page: int = 1, few: int = FEW
) -> Results:
    """What the act's seat may see of what has *text* in it: *few* of each kind, or a page of one *kind*."""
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
    groups = [finders[one](session, act, words, first, number) for one in Kind if kind in {None, one}]
    full = tuple(group for group in groups if group.found)
    return Results(words, full, () if full or kind else _alike(session, act, text))


Finder = Callable[[Session, Actor, Words, int, int], Group]


# --- the kinds ------------------------------------------------------------------------------------


def _near(kept: Mapping[str, str], words: Words) -> list[str]:
    """Ids, those first that have the very words, then those that begin so; short ones before long ones."""
    return sorted(
        kept, key=lambda one: (normalization.rank(kept[one], words), len(kept[one]), kept[one], one)
    )


def _titles(session: Session, act: Actor) -> dict[str, Mapping[str, str]]:
    return {one.id: one.title for one in campaigns.list_for(session, act)}


def _campaigns(session: Session, act: Actor, words: Words, first: int, number: int) -> Group:
    found = campaigns.find(session, act, words=words)
    views = {view.id: view for view, _ in found}
    order = _near({view.id: kept for view, kept in found}, words)
    hits = tuple(views[one] for one in order[first : first + number])
    return Group(Kind.campaigns, hits, len(found), more=False, campaigns={}, companies={})


def _letters(session: Session, act: Actor, words: Words, first: int, number: int) -> Group:
    issues = {one.letter_id: one for one in letters.references(session, act)}
    hits: dict[str, LetterHit] = {}
    kept: dict[str, str] = {}
    for one in drafting_search.titles(session, act):
        issue = issues.get(one.id)
        text = normalization.kept((*one.title.values(), issue.reference if issue else ""))
        if normalization.contains(text, words):
            hits[one.id], kept[one.id] = LetterHit(one, issue), text
    order = _near(kept, words)[first : first + number]
    titles = _titles(session, act) if order else {}
    return Group(
        Kind.letters, tuple(hits[one] for one in order), len(hits), more=False, campaigns=titles, companies={}
    )


def _members(session: Session, act: Actor, words: Words, first: int, number: int) -> Group:
    kept = members.find_members(session, act, words=words)
    order = _near(kept, words)[first : first + number]
    views = members.members(session, order)
    hits = tuple(views[one] for one in order)
    return Group(Kind.members, hits, len(kept), more=False, campaigns={}, companies={})


def _people(session: Session, act: Actor, words: Words, first: int, number: int) -> Group:
    kept = members.find_people(session, act, words=words)
    order = _near(kept, words)[first : first + number]
    seats = members.seats_of_people(session, act, person_ids=order)
    hits = tuple(
        PersonHit(seats[one][0].person_name, seats[one][0].email, seats[one]) for one in order if one in seats
    )
    return Group(Kind.people, hits, len(kept), more=False, campaigns={}, companies={})


def _works(session: Session, act: Actor, words: Words, first: int, number: int) -> Group:
    found = works.find_works(session, act, words=words, first=first, number=number)
    titles = _titles(session, act) if found.works else {}
    companies = members.member_names(session, {one.member_id for one in found.works})
    return Group(Kind.works, found.works, found.found, found.more, titles, companies)


def _exhibits(session: Session, act: Actor, words: Words, first: int, number: int) -> Group:
    found = {one.id: one for one in evidence.find(session, act, words=words)}
    order = _near({key: evidence.kept_of(one) for key, one in found.items()}, words)[first : first + number]
    titles = _titles(session, act) if order else {}
    hits = tuple(found[one] for one in order)
    return Group(Kind.exhibits, hits, len(found), more=False, campaigns=titles, companies={})


# --- where nothing is found -----------------------------------------------------------------------


def _alike(session: Session, act: Actor, text: str) -> tuple[Mapping[str, str], ...]:
    """Names of members, campaigns and people that the reader may see and that are spelt like *text*."""
    kept: dict[tuple[Kind, str], str] = {}
    kept |= {(Kind.members, key): one for key, one in members.find_members(session, act, words=()).items()}
    kept |= {(Kind.people, key): one for key, one in members.find_people(session, act, words=()).items()}
    views = {view.id: view for view, _ in campaigns.find(session, act, words=())}
    kept |= {(Kind.campaigns, view.id): one for view, one in campaigns.find(session, act, words=())}
    order = nearest(text, kept)
    names = members.member_names(session, [key for kind, key in order if kind is Kind.members])
    seats = members.seats_of_people(
        session, act, person_ids=[key for kind, key in order if kind is Kind.people]
    )
    found: list[Mapping[str, str]] = []
    for kind, key in order:
        if kind is Kind.members and key in names:
            found.append(names[key])
        elif kind is Kind.people and key in seats:
            found.append({"": seats[key][0].person_name})
        elif kind is Kind.campaigns:
            found.append(views[key].title)
    return tuple(found)


def nearest(text: str, kept: Mapping[tuple[Kind, str], str], *, most: int = 3) -> Sequence[tuple[Kind, str]]:
    """The keys of those kept texts that have something spelt, or sounding, like *text*; the nearest first."""
    forms = {" ".join(normalization.letters(text)), " ".join(normalization.sounds(text))}
    scores: dict[tuple[Kind, str], float] = {}
    for form in forms:
        if len(form) < 3:
            continue
        longer = {key: one for key, one in kept.items() if len(one) >= len(form) - 1}
        for _one, score, key in process.extract(
            form, longer, scorer=fuzz.partial_ratio, score_cutoff=_NEAR, limit=most
        ):
            scores[key] = max(score, scores.get(key, 0.0))
    return sorted(scores, key=lambda key: (-scores[key], kept[key]))[:most]


def flat(results: Results, most: int) -> Iterable[tuple[Group, Any]]:
    """The first *most* hits over all kinds, in turns, so that one kind does not push out the others."""
    turns = [
        (place, number, group, hit)
        for number, group in enumerate(results.groups)
        for place, hit in enumerate(group.hits)
    ]
    chosen = sorted(turns, key=lambda one: one[:2])[:most]
    return [(group, hit) for _place, _number, group, hit in sorted(chosen, key=lambda one: (one[1], one[0]))]
