"""Global search across all features. Each feature limits its results to what the actor may see."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any, Final

from sqlalchemy.orm import Session
lazy from rapidfuzz import fuzz, process

from portal.campaigns import service as campaigns
from portal.campaigns.short_names import load_short_names
from portal.core import normalization
from portal.core.actor import Actor, require_permission
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.letter.address_blocks import list_all_further_recipients
from portal.core.normalization import SearchTerms
from portal.core.permissions import Permission
from portal.drafting import search as drafting_search
from portal.drafting.recipient_names import name_recipients
from portal.evidence import service as evidence
from portal.identity.people.email_addresses import address_key
from portal.identity.people.service import find_people, get_people
from portal.letters import service as letters
from portal.letters.dto import IssueReference
from portal.members.dto import SeatView
from portal.members.invitations.signers import is_supporter
from portal.members.registry.service import load_members, member_names
from portal.members.search import find_members, find_seated_people, get_seats_by_person
from portal.people.signers import list_signers
from portal.signoffs.requests.privacy import RequestedPerson
from portal.works.search import bigram_index
from portal.works.search.service import find_works

RESULTS_PER_KIND: Final = 10
"""The number of results per kind when all kinds are shown."""
SEARCH_PAGE_SIZE: Final = 20
MAX_QUERY_LENGTH: Final = 100
_MAX_SIMILAR: Final = 3
_MIN_SIMILARITY: Final = 75
"""The minimum similarity (0 to 100) of a “did you mean” suggestion."""


class SearchKind(StrEnum):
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
    issue: IssueReference | None
    recipient_names: Mapping[str, str]


@dataclass(frozen=True)
class PersonHit:
    """A matching person, with only the seats that the user may see."""

    name: str
    email: str
    seats: tuple[SeatView, ...]


@dataclass(frozen=True, kw_only=True)
class SearchResultGroup:
    """One page of the results of one kind, best match first.

    ``found`` counts the matches on all pages, and ``more`` means that the true total is higher. ``campaigns``
    and ``companies`` map ids to the titles and names of the hits' owners. ``supporter_ids`` are the
    companies that have no member page.
    """

    kind: SearchKind
    hits: tuple[Any, ...]
    found: int
    more: bool = False
    campaigns: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    companies: Mapping[str, Mapping[str, str]] = field(default_factory=dict)
    supporter_ids: frozenset[str] = frozenset()


@dataclass(frozen=True)
class GlobalSearchResults:
    """The non-empty result groups. If there are none, ``instead`` suggests similar names, by language."""

    terms: SearchTerms
    groups: tuple[SearchResultGroup, ...]
    instead: tuple[Mapping[str, str], ...]


def check_search_text(text: str) -> LazyMessage | None:
    """Return why *text* cannot be searched for, or None. *text* must be stripped and not empty."""
    if len(text) > MAX_QUERY_LENGTH:
        return msg("Enter no more than %(most)s characters.", most=MAX_QUERY_LENGTH)
    search_terms = normalization.parse_search_query(text)
    if not search_terms:
        return msg("Include at least one letter or number.")
    terms = [word[0] for word in search_terms]
    if all(len(term) == 1 for term in terms) and not any(bigram_index.is_kanji(term) for term in terms):
        return msg("Enter at least two characters or one kanji.")
    return None


def search_all(
    session: Session,
    actor: Actor,
    *,
    text: str,
    kind: SearchKind | None = None,
    page: int = 1,
    few: int = RESULTS_PER_KIND,
) -> GlobalSearchResults:
    """Search for *text* in what the actor may see. Return *few* of each kind, or a page of one *kind*."""
    require_permission(actor, Permission.search_use)
    terms = normalization.parse_search_query(text)
    offset, limit = (0, few) if kind is None else ((page - 1) * SEARCH_PAGE_SIZE, SEARCH_PAGE_SIZE)
    finders: dict[SearchKind, Finder] = {
        SearchKind.campaigns: _search_campaigns,
        SearchKind.letters: _search_letters,
        SearchKind.members: _search_members,
        SearchKind.people: _search_people,
        SearchKind.works: _search_works,
        SearchKind.exhibits: _search_exhibits,
    }
    groups = [
        finders[candidate](session, actor, terms, offset, limit)
        for candidate in SearchKind
        if kind in {None, candidate}
    ]
    non_empty = tuple(group for group in groups if group.found)
    return GlobalSearchResults(
        terms, non_empty, () if non_empty or kind else _suggest_names(session, actor, text)
    )


Finder = Callable[[Session, Actor, SearchTerms, int, int], SearchResultGroup]


# --- Search by kind ---


def _rank_ids(texts: Mapping[str, str], terms: SearchTerms) -> list[str]:
    """Rank ids by their text: exact matches first, then prefix matches, and short texts before long ones."""
    return sorted(
        texts,
        key=lambda key: (
            normalization.rank_search_match(texts[key], terms),
            len(texts[key]),
            texts[key],
            key,
        ),
    )


def _get_campaign_titles(session: Session, actor: Actor) -> dict[str, Mapping[str, str]]:
    return {campaign.id: campaign.title for campaign in campaigns.list_campaigns(session, actor)}


def _search_campaigns(
    session: Session, actor: Actor, terms: SearchTerms, first: int, number: int
) -> SearchResultGroup:
    matches = campaigns.search_campaigns(session, actor, terms=terms)
    views = {view.id: view for view, _ in matches}
    order = _rank_ids({view.id: text for view, text in matches}, terms)
    hits = tuple(views[key] for key in order[first : first + number])
    return SearchResultGroup(kind=SearchKind.campaigns, hits=hits, found=len(matches))


def _search_letters(
    session: Session, actor: Actor, terms: SearchTerms, first: int, number: int
) -> SearchResultGroup:
    issues = {reference.letter_id: reference for reference in letters.list_issue_references(session, actor)}
    matches: dict[str, drafting_search.LetterTitle] = {}
    texts: dict[str, str] = {}
    for letter in drafting_search.list_letter_titles(session, actor):
        issue = issues.get(letter.id)
        addressee = letter.addressee or {"names": {}}
        recipients = (*addressee["names"].values(), *list_all_further_recipients(addressee))
        text = normalization.build_search_text_cached(
            (*letter.title.values(), issue.reference if issue else "", *recipients)
        )
        if normalization.matches_search(text, terms):
            matches[letter.id], texts[letter.id] = letter, text
    order = _rank_ids(texts, terms)[first : first + number]
    titles = _get_campaign_titles(session, actor) if order else {}
    hits = tuple(_build_letter_hit(session, matches[key], issues.get(key)) for key in order)
    return SearchResultGroup(kind=SearchKind.letters, hits=hits, found=len(matches), campaigns=titles)


def _build_letter_hit(
    session: Session, letter: drafting_search.LetterTitle, issue: IssueReference | None
) -> LetterHit:
    chosen = load_short_names(session, letter.campaign_id)
    return LetterHit(letter, issue, name_recipients(letter.addressee or {"names": {}}, chosen))


def _search_members(
    session: Session, actor: Actor, terms: SearchTerms, first: int, number: int
) -> SearchResultGroup:
    texts = find_members(session, actor, terms=terms)
    order = _rank_ids(texts, terms)[first : first + number]
    views = load_members(session, order)
    hits = tuple(views[key] for key in order)
    return SearchResultGroup(kind=SearchKind.members, hits=hits, found=len(texts))


def _search_people(
    session: Session, actor: Actor, terms: SearchTerms, first: int, number: int
) -> SearchResultGroup:
    """Search the users with seats (`PersonHit`) and the signers and former users (`RequestedPerson`)."""
    texts = find_seated_people(session, actor, terms=terms)
    signers = {}
    for signer in list_signers(session, actor):
        text = normalization.build_search_text_cached((signer.name, signer.email))
        if normalization.matches_search(text, terms):
            signers[signer.id] = (signer, text)
    if actor.may(Permission.person_manage):
        accounts = find_people(session, terms=terms)
        listed = {address_key(signer.email) for signer, _text in signers.values()}
        signers |= {
            key: (
                RequestedPerson(
                    id=key, name=user.name, email=user.email, member_id=None, is_former_user=True
                ),
                accounts[key],
            )
            for key, user in get_people(session, accounts.keys() - texts.keys()).items()
            if accounts[key] and address_key(user.email) not in listed  # Erased accounts have no search key.
        }
    users = get_people(session, texts).values() if signers else ()
    emails = {address_key(user.email) for user in users}
    texts |= {key: text for key, (signer, text) in signers.items() if address_key(signer.email) not in emails}
    order = _rank_ids(texts, terms)[first : first + number]
    hits: dict[str, PersonHit | RequestedPerson] = {key: signers[key][0] for key in order if key in signers}
    companies = member_names(session, {signers[key][0].member_id or "" for key in hits} - {""})
    for key, seats in get_seats_by_person(session, actor, person_ids=order).items():
        hits[key] = PersonHit(seats[0].person_name, seats[0].email, seats)
    ranked = tuple(hits[key] for key in order if key in hits)
    supporter_ids = frozenset(key for key in companies if is_supporter(session, key))
    return SearchResultGroup(
        kind=SearchKind.people,
        hits=ranked,
        found=len(texts),
        companies=companies,
        supporter_ids=supporter_ids,
    )


def _search_works(
    session: Session, actor: Actor, terms: SearchTerms, first: int, number: int
) -> SearchResultGroup:
    result = find_works(session, actor, terms=terms, first=first, number=number)
    titles = _get_campaign_titles(session, actor) if result.works else {}
    companies = member_names(session, {work.member_id for work in result.works})
    return SearchResultGroup(
        kind=SearchKind.works,
        hits=result.works,
        found=result.found,
        more=result.more,
        campaigns=titles,
        companies=companies,
    )


def _search_exhibits(
    session: Session, actor: Actor, terms: SearchTerms, first: int, number: int
) -> SearchResultGroup:
    matches = {exhibit.id: exhibit for exhibit in evidence.search_exhibits(session, actor, terms=terms)}
    order = _rank_ids(
        {key: evidence.exhibit_search_text(exhibit) for key, exhibit in matches.items()}, terms
    )[first : first + number]
    titles = _get_campaign_titles(session, actor) if order else {}
    hits = tuple(matches[exhibit_id] for exhibit_id in order)
    return SearchResultGroup(kind=SearchKind.exhibits, hits=hits, found=len(matches), campaigns=titles)


# --- Suggestions ---


def _suggest_names(session: Session, actor: Actor, text: str) -> tuple[Mapping[str, str], ...]:
    """Return the visible names of members, campaigns and people that are spelled like *text*."""
    visible_campaigns = campaigns.search_campaigns(session, actor, terms=())
    titles = {view.id: view.title for view, _ in visible_campaigns}
    texts_by_kind = {
        SearchKind.members: find_members(session, actor, terms=()),
        SearchKind.people: find_seated_people(session, actor, terms=()),
        SearchKind.campaigns: {view.id: search_key for view, search_key in visible_campaigns},
    }
    texts = {(kind, key): name for kind, names in texts_by_kind.items() for key, name in names.items()}
    order = find_similar_texts(text, texts)
    names = member_names(session, [key for kind, key in order if kind is SearchKind.members])
    seats = get_seats_by_person(
        session, actor, person_ids=[key for kind, key in order if kind is SearchKind.people]
    )
    suggestions: list[Mapping[str, str]] = []
    for kind, key in order:
        if kind is SearchKind.members and key in names:
            suggestions.append(names[key])
        elif kind is SearchKind.people and key in seats:
            suggestions.append({"": seats[key][0].person_name})
        elif kind is SearchKind.campaigns:
            suggestions.append(titles[key])
    return tuple(suggestions)


def find_similar_texts(
    text: str, kept: Mapping[tuple[SearchKind, str], str]
) -> Sequence[tuple[SearchKind, str]]:
    """Return the keys in *kept* (normalized texts) closest to *text* in spelling or sound, best first."""
    forms = {" ".join(normalization.to_written_forms(text)), " ".join(normalization.to_phonetic_forms(text))}
    scores: dict[tuple[SearchKind, str], float] = {}
    for form in forms:
        if len(form) < 3:
            continue
        candidates = {key: candidate for key, candidate in kept.items() if len(candidate) >= len(form) - 1}
        for _candidate, score, key in process.extract(
            form, candidates, scorer=fuzz.partial_ratio, score_cutoff=_MIN_SIMILARITY, limit=_MAX_SIMILAR
        ):
            scores[key] = max(score, scores.get(key, 0.0))
    return sorted(scores, key=lambda key: (-scores[key], kept[key]))[:_MAX_SIMILAR]


def select_top_hits(results: GlobalSearchResults, most: int) -> Iterable[tuple[SearchResultGroup, Any]]:
    """Return the first *most* hits, taken round-robin so that no kind crowds out the others."""
    entries = [
        (rank, group_index, group, hit)
        for group_index, group in enumerate(results.groups)
        for rank, hit in enumerate(group.hits)
    ]
    top_entries = sorted(entries, key=lambda entry: entry[:2])[:most]
    return [
        (group, hit)
        for _rank, _group_index, group, hit in sorted(top_entries, key=lambda entry: (entry[1], entry[0]))
    ]
