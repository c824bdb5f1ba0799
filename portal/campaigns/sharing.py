"""Ask staff before they share a text that may mention a secret, and record the texts that stay hidden.

`portal.campaigns.secrets` decides what is secret. A text is hidden under a key: the ID of a response,
delivery or inquiry, or else the text itself. Apart from `is_publishable`, reading searches nothing.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from datetime import datetime
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns.models import HiddenText
from portal.campaigns.secrets import SecretSearch, find_secrets, list_terms
from portal.core.actor import Actor
from portal.core.digest import digest_of, hash_token
from portal.core.errors import PassageError, UnconfirmedPassagesError, ValidationError
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.jobs.queue import enqueue_job
from portal.lib.mentions import Mention, TermIndex
from portal.members.registry.service import roll_members

PUBLIC: Final = "\0public"
"""The scope of a passage that staff kept for everyone outside the association."""
EVERY_TEXT: Final = "\0all"
"""The key that hides all of a case's texts, until `correspondence.text_upgrade` has checked them."""
MENTIONS_JOB: Final = "campaigns.report_mentions"
_KEPT: Final = "campaigns:passage:kept"
_EXHIBIT: Final = "\0exhibit "
"""Prefixes the scope of an exhibit's text that staff shared."""


def check_texts(
    session: Session,
    campaign_id: str,
    fields: Mapping[str, Any],
    reader_id: str | None,
    scope: str | None,
    *,
    is_title: bool = False,
    is_public: bool = False,
) -> list[PassageError]:
    """Return an error for each passage of the *fields* that may be a secret from *reader_id*, or from anyone.

    Passages that staff kept earlier in *scope*, which is `PUBLIC` or a stored text, are left out.
    Set *is_title* if the fields hold the title of a work, and *is_public* if they go to outsiders only once,
    so that keeping a passage must not apply to the `PUBLIC` texts.
    """
    is_public = is_public or scope == PUBLIC
    search = SecretSearch(session, campaign_id, reader_id, is_public=is_public)
    return [
        PassageError(
            field,
            msg("%(name)s cannot be named publicly. Remove the name.", name=mention.term.text)
            if is_public
            else msg("%(name)s cannot be named to other companies. Remove the name.", name=mention.term.text),
            mention.words,
            mention.passage,
            tuple(owner.names for owner in roll_members(session, sorted(mention.term.owner_ids))),
            mention.digest,
            mention.is_guess,
        )
        for field, text in fields.items()
        for mention in search.find(text, is_title=is_title)
        if not _was_kept(session, campaign_id, scope, mention)
    ]


def require_kept(
    session: Session,
    act: Actor | None,
    campaign_id: str,
    fields: Mapping[str, Any],
    reader_id: str | None = None,
    scope: str | None = None,
    *,
    is_title: bool = False,
    is_public: bool = False,
) -> None:
    """Log that the actor kept each passage that `check_texts` finds.

    If one was not kept, raise `UnconfirmedPassagesError` for a page, and `ValidationError` for a program.
    Both reveal the secret, so call this only for text that staff wrote.
    """
    problems = check_texts(
        session, campaign_id, fields, reader_id, scope, is_title=is_title, is_public=is_public
    )
    if not (act and act.is_interactive):  # A program cannot be asked, so a guess would block it for good.
        problems = [problem for problem in problems if not problem.is_guess]
    if unkept := [problem for problem in problems if not (act and problem.digest in act.kept_passages)]:
        raise UnconfirmedPassagesError(unkept) if act and act.is_interactive else ValidationError(unkept)
    for problem in problems:
        assert act is not None
        subject = _name_decision(campaign_id, scope or fields[str(problem.where)], problem.digest)
        log.append(session, act, _KEPT, subject, {"campaign": campaign_id, "passage": problem.digest})
        if problem.is_guess and reader_id is None:
            subject = _name_guess(campaign_id, scope, problem.term)
            log.append(session, act, _KEPT, subject, {"campaign": campaign_id, "passage": problem.digest})


def require_shareable(
    session: Session,
    campaign_id: str,
    field: str,
    text: str,
    reader_id: str | None = None,
    *,
    act: Actor | None = None,
) -> None:
    """Apply `require_kept` to a new *text* for the member *reader_id*, or for all members."""
    require_kept(session, act, campaign_id, {field: text}, reader_id)
    if act and reader_id is None:
        unhide(session, campaign_id, text.strip())  # An earlier text with the same words may be hidden.


def keep_exhibit_text(
    session: Session, act: Actor, campaign_id: str, text: str, *, is_title: bool = False
) -> None:
    """Log that staff shared an exhibit's *text* and its passages, so that sealing does not hide it again.

    `require_kept` is not enough, because it does not ask about a company that has made no choice.
    """
    mentions = find_secrets(session, campaign_id, text, is_exhibit=True, is_title=is_title)
    for digest in (digest_of(text), *(mention.digest for mention in mentions)):
        subject = _name_decision(campaign_id, _EXHIBIT + text, digest)
        log.append(session, act, _KEPT, subject, {"campaign": campaign_id, "passage": digest})


def was_exhibit_text_kept(session: Session, campaign_id: str, text: str) -> bool:
    """Return True if staff have ever shared this *text* of an exhibit."""
    return find_sharing_time(session, campaign_id, text) is not None


def find_sharing_time(session: Session, campaign_id: str, text: str) -> datetime | None:
    """Return when staff last shared this *text* of an exhibit, if they did."""
    return log.find_entry_time(session, _KEPT, _name_decision(campaign_id, _EXHIBIT + text, digest_of(text)))


def _was_kept(session: Session, campaign_id: str, scope: str | None, mention: Mention) -> bool:
    """Return True if staff kept the passage in *scope* or, for a guess, its words for the same readers."""
    subjects = [_name_decision(campaign_id, scope, mention.digest)] if scope else []
    if mention.is_guess:
        subjects.append(_name_guess(campaign_id, scope, mention.words))
    return any(log.find_entry_position(session, _KEPT, subject) is not None for subject in subjects)


def _name_guess(campaign_id: str, scope: str | None, words: str) -> str:
    return _name_decision(campaign_id, PUBLIC if scope == PUBLIC else "", words)


def _name_decision(campaign_id: str, scope: str, digest: str) -> str:
    return hash_token(digest_of([campaign_id, scope.split(), digest]))


def list_secret_terms(session: Session, campaign_id: str, value: Any) -> list[str]:
    """Return the secrets in a text or JSON *value*, even if the letter has them. Show them only to staff."""
    mentions = TermIndex(*list_terms(session, campaign_id)).find(value)
    return list(dict.fromkeys(mention.term.text for mention in mentions))


def drop_unshareable(session: Session, campaign_id: str, text: str, reader_id: str) -> str:
    """Return a stored *text* for sending again, or "" if it is hidden or would raise the question."""
    problems = check_texts(session, campaign_id, {"": text}, reader_id, None)
    return "" if problems or is_hidden(session, campaign_id, text, reader_id) else text


def is_publishable(session: Session, campaign_id: str, value: Any) -> bool:
    """Return False if a public text is hidden, or has a secret that staff have not kept.

    It is searched on reading, so that a name leaves the public pages as soon as its company removes it.
    A guess removes nothing: staff find it among the texts to check.
    """
    return build_publishable_check(session, campaign_id)(value)


def build_publishable_check(session: Session, campaign_id: str) -> Callable[[Any], bool]:
    """Return `is_publishable` for several texts of one page. It reads the secrets only once."""
    search = SecretSearch(session, campaign_id, is_public=True)

    def check(value: Any) -> bool:
        return not is_hidden(session, campaign_id, value) and all(
            mention.is_guess or _was_kept(session, campaign_id, PUBLIC, mention)
            for mention in search.find(value)
        )

    return check


def hide_if_secret(
    session: Session,
    campaign_id: str,
    key: str,
    text: str,
    *,
    is_exhibit: bool = False,
    exempts_owner: bool = False,
    is_title: bool = False,
) -> bool:
    """Hide *key*, and return True, if *text* has a passage that staff have not kept.

    Set *exempts_owner* if members have already seen the text, or for a program, which cannot be asked.
    """
    found = find_secrets(session, campaign_id, text, is_exhibit=is_exhibit, is_title=is_title)
    if is_exhibit:
        found = [one for one in found if not _was_kept(session, campaign_id, _EXHIBIT + text, one)]
    owners = [one.term.owner_ids for one in found if not _was_kept(session, campaign_id, text, one)]
    if owners:
        hide(session, campaign_id, key, frozenset[str]().union(*owners) if exempts_owner else ())
    return bool(owners)


def hide(session: Session, campaign_id: str, key: str, owner_ids: Collection[str] = ()) -> None:
    """Hide *key* from members. If one company owns all of its secrets, that company still sees it."""
    row = session.get(HiddenText, (campaign_id, hash_token(key)))
    readers = {*owner_ids, *([row.reader_id] if row else ())} if owner_ids else set()
    reader_id = readers.pop() if len(readers) == 1 else None
    session.merge(HiddenText(campaign_id=campaign_id, key_hash=hash_token(key), reader_id=reader_id))
    session.flush()


def find_exempt_id(session: Session, campaign_id: str, key: str) -> str | None:
    """Return the ID of the company that still sees the hidden *key*, if any."""
    row = session.get(HiddenText, (campaign_id, hash_token(key)))
    return row.reader_id if row else None


def unhide(session: Session, campaign_id: str, keys: Any) -> None:
    """Stop hiding a key, or the keys in a JSON value."""
    if hashes := [*map(hash_token, list_strings(keys))]:
        session.execute(
            sa.delete(HiddenText).filter_by(campaign_id=campaign_id).where(HiddenText.key_hash.in_(hashes))
        )


def is_hidden(session: Session, campaign_id: str, keys: Any, reader_id: str | None = None) -> bool:
    """Return True if a key, or any in a JSON value, is hidden from *reader_id*, or from any member."""
    texts = list_strings(keys)
    rows = db.list_related(session, HiddenText.campaign_id, campaign_id) if texts else ()
    hidden = {row.key_hash for row in rows if reader_id is None or row.reader_id != reader_id}
    return not hidden.isdisjoint(map(hash_token, [EVERY_TEXT, *texts]))


def is_withheld(session: Session, act: Actor, campaign_id: str, value: Any) -> bool:
    """Return True if the stored text or JSON *value* must be hidden from the actor."""
    return not act.is_staff and is_hidden(session, campaign_id, value, act.member_id)


def enqueue_mention_report(session: Session, act: Actor, campaign_id: str, member_id: str) -> None:
    """Have staff emailed if shared texts mention a company that has just withheld its name."""
    payload = {"campaign_id": campaign_id, "member_id": member_id}
    enqueue_job(session, MENTIONS_JOB, f"{MENTIONS_JOB}:{new_id()}", payload, act.at)


def list_unchecked_cases(session: Session, marker: str = EVERY_TEXT) -> list[str]:
    """Return the IDs of the campaigns in which a migration has hidden the key *marker*."""
    return list(session.scalars(sa.select(HiddenText.campaign_id).filter_by(key_hash=hash_token(marker))))


def list_strings(value: Any) -> list[str]:
    """Return the non-empty strings in a JSON value."""
    if isinstance(value, Mapping | list | tuple):
        items = value.values() if isinstance(value, Mapping) else value
        return [text for item in items for text in list_strings(item)]
    return [value] if value and isinstance(value, str) else []
