"""List the members and secrets that a letter mentions in one note, before anyone is asked to sign it."""

from collections.abc import Iterable, Iterator, Sequence

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal.campaigns.case_facts import TEXTS
from portal.campaigns.secrets import list_inherited_terms, list_terms, quote_exhibits
from portal.campaigns.sharing import is_hidden
from portal.campaigns.signing_rounds import list_printed_exhibits, prints_exhibits_as_shown
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.letter.record import FullRecord
from portal.core.letter.statements import is_statement
from portal.drafting.composition.brief import Publication
from portal.evidence.printing import get_printed_details
from portal.evidence.service import ExhibitView, load_letter_exhibits, map_exhibit_texts
from portal.letters.preflight.findings import Finding
from portal.letters.record.redaction import list_member_names
from portal.lib.mentions import Mention, Term, TermIndex
from portal.lib.title_keys import fold
from portal.signoffs.disclosure.passages import list_party_names


def note_mentions(
    session: Session, campaign_id: str, full: FullRecord, choice: Publication | None
) -> Iterator[Finding]:
    """Yield the findings on the text and exhibits of the planned record *full*. A supplement has none.

    A member is not listed if it has agreed to be named, or if a sealed letter has the same sentence.
    """
    if "supplements" in full:
        return
    secret, public = list_terms(session, campaign_id)
    secret += list_inherited_terms(session, campaign_id)
    parties = [Term(name) for name in list_party_names(full)]
    asked = [
        Term(name, owner_ids=frozenset({entry["member"]}))
        for entry in full["signatories"]["named"]
        for name in list_member_names(entry)
    ]
    sealed = session.scalars(sa.select(TEXTS.c.document).filter_by(campaign_id=campaign_id, is_sealed=True))
    text = [full.get(part) for part in ("subject", "sections", "delivery")]
    addresses = [full.get(part) for part in ("addressee", "contact")]
    is_nameless = choice is Publication.letter
    indexes = (
        TermIndex(secret, [*parties, *public]),
        TermIndex(asked, parties if is_nameless else [*parties, *public], list(sealed), guesses=False),
    )
    secrets, members = (index.find([text, addresses]) for index in indexes)
    if secrets or members:
        fix = "text" if any(index.find(text) for index in indexes) else "addressee"
        yield Finding("mention", _describe(secrets, members, is_nameless=is_nameless), fix=fix)
    if full["exhibits"] and prints_exhibits_as_shown(session, campaign_id):
        printed = quote_exhibits(list_printed_exhibits(session, campaign_id))
        unprinted = TermIndex(secret, [*parties, *public], printed)
        exhibits = [one for one in load_letter_exhibits(session, campaign_id) if not one.offered_by]
        hidden = [
            one
            for one in exhibits
            if is_hidden(session, campaign_id, [*map_exhibit_texts(vars(one)), get_printed_details(one)])
        ]
        yield from _check_hidden_exhibits(session, campaign_id, full, hidden)
        shown = [one for one in exhibits if one not in hidden]
        if found := _search_exhibits(shown, [unprinted, indexes[1]] if is_nameless else [unprinted]):
            message = msg(
                "The exhibits (%(numbers)s) may mention something that is not public: %(names)s. Every "
                "company that you ask will see them, and they are printed as shown.",
                numbers=", ".join(map(str, found)),
                names=_join_terms(mention for mentions in found.values() for mention in mentions),
            )
            yield Finding("mention", message, fix="exhibit")


def _check_hidden_exhibits(
    session: Session, campaign_id: str, full: FullRecord, hidden: Sequence[ExhibitView]
) -> Iterator[Finding]:
    """Block those that the public edition would print, and warn of what the others show the recipient."""
    for exhibit in hidden:
        if not exhibit.addressee_only:
            message = msg(
                "Exhibit %(n)s is hidden from members. Share or remove it before you send the letter.",
                n=exhibit.number,
            )
            yield Finding("hidden_exhibit", message, blocking=True, fix="exhibit")
    private = [exhibit for exhibit in hidden if exhibit.addressee_only]
    if not private or is_statement(full["addressee"]):
        return
    secret, agreed = list_terms(session, campaign_id, edition="addressee")
    secret += list_inherited_terms(session, campaign_id)
    printed = quote_exhibits(list_printed_exhibits(session, campaign_id))
    index = TermIndex(secret, [*map(Term, list_party_names(full)), *agreed], printed)
    for number, mentions in _search_exhibits(private, [index]).items():
        message = msg(
            "Exhibit %(n)s will be printed for the recipient, but may mention something that is withheld "
            "from them: %(names)s.",
            n=number,
            names=_join_terms(mentions),
        )
        yield Finding("mention", message, fix="exhibit")


def _search_exhibits(
    exhibits: Iterable[ExhibitView], indexes: Sequence[TermIndex]
) -> dict[int, list[Mention]]:
    """Map the number of each exhibit that has any mentions to them."""
    found = {
        exhibit.number: [
            mention
            for index in indexes
            for text in map_exhibit_texts(vars(exhibit))
            for mention in index.find(text, is_title=text == exhibit.work)
        ]
        for exhibit in exhibits
    }
    return {number: mentions for number, mentions in found.items() if mentions}


def _describe(secrets: list[Mention], members: list[Mention], *, is_nameless: bool) -> LazyMessage:
    message = msg(
        "The letter may mention %(names)s. The text is printed as written, even if a company does not sign "
        "or asks not to be named.",
        names=_join_terms([*secrets, *members]),
    )
    if is_nameless:
        message = msg("%(note)s You chose to publish this letter without member names.", note=message)
    if secrets:
        message = msg(
            "%(note)s Not public in this campaign: %(names)s. Every company that you ask will read the text.",
            note=message,
            names=_join_terms(secrets),
        )
    return message


def _join_terms(mentions: Iterable[Mention]) -> str:
    """List each title and company once, followed by the letter's words if they are a short form."""
    labels: dict[object, str] = {}
    for mention in mentions:
        term = mention.term
        words = "" if fold(mention.words) == fold(term.text) else f" (“{mention.words}”)"
        labels.setdefault(term.text if term.is_title else term.owner_ids, f"“{term.text}”{words}")
    return ", ".join(labels.values())
