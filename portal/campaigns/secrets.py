"""Decide which names and titles are secret in a case, and find them in typed text.

A secret is a name or title that a company chose to withhold or remove, whether or not it signed, or the title
in a member's evidence that its owner has not agreed to show. Silence creates no other secret, and nothing is
secret from its own company. Callers check access, and show the results only to staff.
"""

import json
from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from functools import cached_property, lru_cache
from typing import Any, Final, Literal

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.campaigns.case_facts import LISTS, OFFERS, TEXTS, TITLES
from portal.campaigns.choices import list_name_removals, load_choices
from portal.campaigns.models import Campaign, CampaignSource, Participation
from portal.campaigns.signing_rounds import list_printed_exhibits, select_signed_lists
from portal.lib.mentions import Mention, Term, TermIndex
from portal.lib.title_keys import fold
from portal.members.aliases import map_aliases
from portal.members.member_merge import list_company_ids, map_merged_ids
from portal.members.registry.service import find_association, roll_members


@dataclass(frozen=True)
class Reader:
    """Who will read a text or file. Use `Reader.member` or one of the constants below."""

    kind: Literal["members", "recipient", "public", "public_pages"]
    member_id: str | None = None

    @classmethod
    def member(cls, member_id: str | None) -> Reader:
        """Return the reader for one company's people, or `MEMBERS` if *member_id* is None."""
        return cls("members", member_id)


MEMBERS: Final = Reader("members")
"""Any two or more companies of the case."""
RECIPIENT: Final = Reader("recipient")
"""Whoever gets the recipient edition."""
PUBLIC: Final = Reader("public")
"""Any other outsider who is sent something, such as a supporter or whoever gets the public edition."""
PUBLIC_PAGES: Final = Reader("public_pages")
"""Everyone, on the case's public pages. A passage that staff keep for them is kept for all of those pages."""


def find_secrets(
    session: Session, campaign_id: str, value: Any, *, is_title: bool = False, is_exhibit: bool = False
) -> list[Mention]:
    """Return the passages of a string or JSON *value* that may reveal a secret to members."""
    return SecretSearch(session, campaign_id, is_exhibit=is_exhibit).find(value, is_title=is_title)


@dataclass(frozen=True)
class SecretSearch:
    """A search of texts for what is secret from a *reader*. Do not keep it across a change of the secrets.

    A text may repeat the titles and sentences of the sealed letters and of staff's exhibits in the reader's
    edition. One for members may also repeat the letters that were sent for signature.
    A search that *can_omit* what it finds, without asking anyone, ignores `list_inherited_terms`.
    So does one for a text that *is_exhibit*. See also `TermIndex.find` and `list_terms`.
    """

    session: Session
    campaign_id: str
    reader: Reader = MEMBERS
    is_exhibit: bool = False
    can_omit: bool = False

    def find(self, value: Any, *, is_title: bool = False) -> list[Mention]:
        """Return the passages of a string or JSON *value* that may reveal a secret."""
        indexes = self._indexes if value else ()
        found = dict.fromkeys(one for index in indexes for one in index.find(value, is_title=is_title))
        member_id = self.reader.member_id
        own_ids = list_company_ids(self.session, member_id) if found and member_id else ()
        return [mention for mention in found if mention.term.owner_ids.isdisjoint(own_ids)]

    def list_owner_ids(self) -> list[str]:
        """Return the companies that have a secret from the reader."""
        secret, public = list_terms(self.session, self.campaign_id, edition=self._edition)
        shown = {fold(term.text) for term in public}
        inherited = list_inherited_terms(self.session, self.campaign_id)
        terms = (*secret, *(term for term in inherited if fold(term.text) not in shown))
        own_ids = list_company_ids(self.session, self.reader.member_id) if self.reader.member_id else ()
        return sorted({owner_id for term in terms for owner_id in term.owner_ids}.difference(own_ids))

    @property
    def _edition(self) -> str:
        """With several recipients, a company may have agreed to be named only to another one."""
        if self.reader != RECIPIENT or self.session.get_one(Campaign, self.campaign_id).former_recipients:
            return "public"
        return "addressee"

    @cached_property
    def _indexes(self) -> list[TermIndex]:
        session, campaign_id, edition = self.session, self.campaign_id, self._edition
        secret, public = list_terms(session, campaign_id, edition=edition, is_exhibit=self.is_exhibit)
        if not (self.can_omit or self.is_exhibit):
            secret += list_inherited_terms(session, campaign_id)
        if not secret:
            return []
        letters = list_letter_documents(session, campaign_id, sealed_only=self.reader.kind != "members")
        letters += quote_exhibits(list_printed_exhibits(session, campaign_id, edition))
        indexes = [_build_index(secret, public, json.dumps(letters))]
        if self.reader in {PUBLIC, PUBLIC_PAGES} and (removed := list_name_removals(session, campaign_id)):
            # A removed name leaves public texts even where they quote the letter.
            names = (term for term in secret if not (term.is_title or term.owner_ids.isdisjoint(removed)))
            indexes.append(TermIndex(names, (term for term in public if not term.is_title)))
        return indexes


def list_inherited_terms(session: Session, campaign_id: str) -> tuple[Term, ...]:
    """Return what is not public in the cases from which this one or its letters started, however indirectly.

    Use them only to ask staff or an officer, because an omission would reveal the earlier choice. Index them
    with this case's public terms, so that one lapses where this case shows it.
    """
    case_ids = [campaign_id]
    for case_id in case_ids:
        sources = db.list_related(session, CampaignSource.campaign_id, case_id)
        case_ids.extend(sorted({row.source_id for row in sources}.difference(case_ids)))
    return tuple(term for source_id in case_ids[1:] for term in list_terms(session, source_id)[0])


def quote_exhibits(exhibits: Iterable[Mapping[str, Any]]) -> list[Any]:
    """Return the exhibits' texts as repeatable ones. Each work is quoted, so that it reads as a title."""
    return [
        [exhibit["title"], exhibit.get("note"), exhibit.get("prompt"), f"“{exhibit.get('work', '')}”"]
        for exhibit in exhibits
    ]


def list_letter_documents(session: Session, campaign_id: str, *, sealed_only: bool) -> list[Any]:
    """Return the text of each of the case's letters, as last sent for signature."""
    texts = session.execute(sa.select(TEXTS).filter_by(campaign_id=campaign_id))
    return [row.document for row in texts if row.is_sealed or not sealed_only]


@lru_cache(maxsize=2)  # One form can have many texts, and indexing a catalogue is slow.
def _build_index(secret: tuple[Term, ...], public: tuple[Term, ...], letters_json: str) -> TermIndex:
    return TermIndex(secret, public, json.loads(letters_json))


def list_terms(
    session: Session, campaign_id: str, *, edition: str = "public", is_exhibit: bool = False
) -> tuple[tuple[Term, ...], tuple[Term, ...]]:
    """Return the terms that are secret from the readers of *edition*, and those agreed to be shown to them.

    The name of a company that has made no choice is in neither. A title that one company withholds is secret
    even if another lists it, because it may be a joint work.

    For a text that *is_exhibit*, an invited company that has made no choice counts as unnamed. Otherwise,
    hiding the exhibit would show that the company had signed.
    """
    allowed = frozenset({"public", edition})
    choices, merged = load_choices(session, campaign_id), map_merged_ids(session)
    choices |= {key: choices[into_id] for key, into_id in merged.items() if into_id in choices}
    is_named = {key: choice["naming"] in allowed for key, choice in choices.items() if "naming" in choice}
    if is_exhibit:
        invited = session.scalars(sa.select(Participation.member_id).filter_by(campaign_id=campaign_id))
        is_named = dict.fromkeys(invited, False) | is_named
    campaign = session.get_one(Campaign, campaign_id)
    unstated = "withheld" if campaign.collects_works else "public"  # Without lists, nobody is asked.
    is_listed = is_named | {
        key: is_named.get(key, True) and choice.get("listing", unstated) in allowed
        for key, choice in choices.items()
    }
    aliases = map_aliases(session)
    association = find_association(session, None)
    recipient = campaign.addressee["names"]
    secret: list[Term] = []
    public = [
        Term(name) for name in (*recipient.values(), *(association.names.values() if association else ()))
    ]
    for member in roll_members(session, sorted(is_named)):
        names = {*member.names.values(), member.legal_name, *aliases.get(member.member_id, ())} - {""}
        terms = public if is_named[member.member_id] else secret
        terms += [Term(name, owner_ids=frozenset({member.member_id})) for name in sorted(names)]
    lists = (
        sa.select(LISTS, LISTS.c.id.in_(select_signed_lists(campaign_id)).label("is_signed"))
        .filter_by(campaign_id=campaign_id)
        .order_by(LISTS.c.version, LISTS.c.id)
    )
    offered = frozenset(
        (row.member_id, title)
        for row in session.execute(sa.select(OFFERS).filter_by(campaign_id=campaign_id))
        for title in filter(None, (row.texts["work"], row.work))
    )
    sources = _Sources(session, tuple(session.execute(lists)), offered, frozenset(is_listed.items()), allowed)
    secret_titles, public_titles = _split_titles(sources)
    return (*secret, *secret_titles), (*public, *public_titles)


@dataclass(frozen=True)
class _Sources:
    """Everything that decides which titles are secret. A version of a list never changes."""

    session: Session = field(compare=False)
    lists: tuple[Any, ...]
    offered: frozenset[tuple[str, str]]
    is_listed: frozenset[tuple[str, bool]]
    allowed: frozenset[str]


@lru_cache(maxsize=4)  # Two editions, and the sources of a copy.
def _split_titles(sources: _Sources) -> tuple[list[Term], list[Term]]:
    """Return the secret titles and the public ones."""
    is_listed = dict(sources.is_listed)
    withheld, removed, shown = set[Term](), set[Term](), set[Term]()
    for (owner_id, title), consents in _load_title_consents(sources).items():
        term = Term(title, is_title=True, owner_ids=frozenset({owner_id}))
        is_offered = (owner_id, title) in sources.offered
        if not is_listed.get(owner_id, not is_offered) or consents - {"removed"} - sources.allowed:
            withheld.add(term)
        elif "removed" in consents:
            removed.add(term)
        elif owner_id in is_listed:
            shown.add(term)
    # A work is often removed from one list because it belongs on another, which may then show it.
    withheld_keys = {fold(term.text) for term in withheld}
    public = [term for term in shown if not withheld or fold(term.text) not in withheld_keys]
    return [*withheld, *removed], public


def _load_title_consents(sources: _Sources) -> dict[tuple[str, str], set[str]]:
    """Map each owner's submitted or offered titles to their consents in its last submission and its draft.

    A title in the list that it last signed also has its consents in that list and in every later submission.
    A title that one of those no longer has is ``removed``.
    """
    by_list: dict[str, dict[str, set[str]]] = {row.id: defaultdict(set) for row in sources.lists}
    query = sa.select(TITLES).where(TITLES.c.list_id.in_(list(by_list)))
    for list_id, consent, *titles in sources.session.execute(query) if by_list else ():
        for title in filter(None, titles):
            by_list[list_id][title].add(consent)
    current: dict[str, dict[bool, dict[str, set[str]]]] = defaultdict(dict)
    since_signing: dict[str, list[dict[str, set[str]]]] = {}
    for row in sources.lists:
        current[row.member_id][row.is_draft] = by_list[row.id]
        if row.is_signed:
            since_signing[row.member_id] = []
        if row.member_id in since_signing and not row.is_draft:
            since_signing[row.member_id].append(by_list[row.id])
    consents = {pair: set[str]() for pair in sources.offered} | {
        (row.member_id, title): {
            consent for works in current[row.member_id].values() for consent in works.get(title, {"removed"})
        }
        for row in sources.lists
        if not row.is_draft
        for title in by_list[row.id]
    }
    for member_id, submissions in since_signing.items():
        for title in submissions[0]:
            consents[member_id, title].update(*(works.get(title, {"removed"}) for works in submissions))
    return consents
