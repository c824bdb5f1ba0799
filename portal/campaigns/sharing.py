"""Check what staff send or share for secrets, and record the texts that stay hidden.

Every route calls `require_shareable`. `portal.campaigns.secrets` decides what is secret from which reader.
A text is hidden under a key: the ID of a response, delivery or inquiry, or else the text itself.
Apart from `is_publishable`, reading searches nothing.

A partial match is questioned only once, because repeating the question teaches staff to ignore it.
"""

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from typing import Any, Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.campaigns.models import HiddenText
from portal.campaigns.secrets import (
    MEMBERS,
    PUBLIC_PAGES,
    RECIPIENT,
    Reader,
    SecretSearch,
    find_secrets,
    list_terms,
)
from portal.core.actor import Actor
from portal.core.digest import digest_of, hash_token
from portal.core.errors import PassageError, UnconfirmedPassagesError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.ids import new_id
from portal.jobs.queue import enqueue_job
from portal.lib.mentions import Mention, TermIndex
from portal.members.registry.service import roll_members

EVERY_TEXT: Final = "\0all"
"""The key that hides all of a case's texts, until `correspondence.text_upgrade` has checked them."""
MENTIONS_JOB: Final = "campaigns.report_mentions"
UNREAD: Final = "\N{OBJECT REPLACEMENT CHARACTER}"
"""Stands in a file's text for a part that could not be read, such as a scanned page."""
_KEPT: Final = "campaigns:passage:kept"
_SCOPES: Final = {"members": "", "recipient": "\0recipient ", "public": "\0sent ", "public_pages": "\0public"}
"""Prefixes the scope of what staff kept for each kind of reader. The log depends on these values."""
_EXHIBIT: Final = "\0exhibit "
"""Prefixes the scope of an exhibit's text that staff shared."""


@dataclass(frozen=True)
class SharedFile:
    """A file's ``name`` and the ``text`` of its pages, if it has any. ``field`` is where staff chose it."""

    field: str
    name: str
    text: str | None = None

    @property
    def is_searchable(self) -> bool:
        """Whether ``text`` is all that the file says."""
        return bool(self.text and self.text.strip() and UNREAD not in self.text)


def require_shareable(
    session: Session,
    actor: Actor | None,
    campaign_id: str,
    reader: Reader,
    texts: Mapping[str, Any],
    files: Sequence[SharedFile] = (),
) -> None:
    """Check everything that staff send to a *reader* or share with it, and log the passages that they kept.

    *texts* maps each field's name to a string or JSON value. Leave out the files that the reader's edition
    prints. If a passage that may be a secret was not kept, raise `UnconfirmedPassagesError` for a page, and
    `ValidationError` for a program, or for staff who went back to the form. Both reveal the secret, so pass
    only what staff wrote or uploaded. A file that is not searchable counts as such a passage, if the case
    has a secret from the reader.
    """
    search = SecretSearch(session, campaign_id, reader)
    values = [*texts.items(), *((file.field, f"{file.name}\n{file.text or ''}") for file in files)]
    found = [(value, problem) for field, value in values for problem in _find_problems(search, field, value)]
    unread = [file for file in files if not file.is_searchable]
    if unread and (owners := tuple(one.names for one in roll_members(session, search.list_owner_ids()))):
        found += [(file.name, _build_file_problem(file, owners)) for file in unread]
    _require_kept(search, actor, found)
    if actor and reader == MEMBERS:  # An earlier text with the same words may be hidden.
        unhide(session, campaign_id, [text.strip() for text in list_strings(texts)])


def _build_file_problem(file: SharedFile, owners: tuple[Mapping[str, str], ...]) -> PassageError:
    message = msg("“%(name)s” cannot be searched for withheld names and titles.", name=file.name)
    return PassageError(file.field, message, file.name, "", owners, digest_of([UNREAD, file.name]))


def list_stored_problems(
    session: Session, campaign_id: str, reader: Reader, text: str, *, is_title: bool, include_kept: bool
) -> list[PassageError]:
    """Return the passages of a stored *text* that staff have to keep. It *is_title* if it names a work."""
    search = SecretSearch(session, campaign_id, reader)
    return _find_problems(search, "", text, is_title=is_title, is_stored=True, include_kept=include_kept)


def keep_stored_text(
    session: Session, actor: Actor, campaign_id: str, reader: Reader, text: str, *, is_title: bool
) -> None:
    """Apply `require_shareable` to a stored *text*, without asking again about what was kept in it."""
    search = SecretSearch(session, campaign_id, reader)
    problems = _find_problems(search, "", text, is_title=is_title, is_stored=True)
    _require_kept(search, actor, [(text, problem) for problem in problems])


def _find_problems(
    search: SecretSearch,
    field: str,
    value: Any,
    *,
    is_title: bool = False,
    is_stored: bool = False,
    include_kept: bool = False,
) -> list[PassageError]:
    """Return an error for each passage to ask about. Earlier answers count for stored and public texts."""
    session, reader = search.session, search.reader
    remembers = (is_stored or reader == PUBLIC_PAGES) and not include_kept
    scope = _get_scope(reader, value) if remembers else None
    return [
        PassageError(
            field,
            _build_refusal(reader, mention.term.text),
            mention.words,
            mention.passage,
            tuple(owner.names for owner in roll_members(session, sorted(mention.term.owner_ids))),
            mention.digest,
            mention.is_guess,
        )
        for mention in search.find(value, is_title=is_title)
        if not _was_kept(session, search.campaign_id, scope, mention, reader)
    ]


def _build_refusal(reader: Reader, name: str) -> LazyMessage:
    if reader == RECIPIENT:
        return msg("%(name)s cannot be named to the recipient. Remove the name.", name=name)
    if reader.kind == "members":
        return msg("%(name)s cannot be named to other companies. Remove the name.", name=name)
    return msg("%(name)s cannot be named publicly. Remove the name.", name=name)


def _require_kept(search: SecretSearch, actor: Actor | None, found: list[tuple[Any, PassageError]]) -> None:
    """Log that the actor kept each problem that was *found* in a value, or raise an error."""
    session, campaign_id, reader = search.session, search.campaign_id, search.reader
    if not (actor and actor.is_interactive):  # A program cannot be asked, so a guess would block it for good.
        found = [(value, problem) for value, problem in found if not problem.is_guess]
    if unkept := [
        problem for _value, problem in found if not (actor and problem.digest in actor.kept_passages)
    ]:
        can_ask = actor and actor.is_interactive and UnconfirmedPassagesError.BACK not in actor.kept_passages
        raise UnconfirmedPassagesError(unkept) if can_ask else ValidationError(unkept)
    for value, problem in found:
        assert actor is not None
        subject = _name_decision(campaign_id, _get_scope(reader, value), problem.digest)
        log.append(session, actor, _KEPT, subject, {"campaign": campaign_id, "passage": problem.digest})
        if problem.is_guess and reader.member_id is None:
            subject = _name_guess(campaign_id, reader, problem.term)
            log.append(session, actor, _KEPT, subject, {"campaign": campaign_id, "passage": problem.digest})


def keep_exhibit_text(
    session: Session, actor: Actor, campaign_id: str, text: str, *, is_title: bool = False
) -> None:
    """Log that staff shared an exhibit's *text* and its passages, so that sealing does not hide it again.

    `keep_stored_text` is not enough, because it does not ask about a company that has made no choice.
    """
    mentions = find_secrets(session, campaign_id, text, is_exhibit=True, is_title=is_title)
    for digest in (digest_of(text), *(mention.digest for mention in mentions)):
        subject = _name_decision(campaign_id, _EXHIBIT + text, digest)
        log.append(session, actor, _KEPT, subject, {"campaign": campaign_id, "passage": digest})


def was_exhibit_text_kept(session: Session, campaign_id: str, text: str) -> bool:
    """Return True if staff have ever shared this *text* of an exhibit."""
    return find_sharing_time(session, campaign_id, text) is not None


def find_sharing_time(session: Session, campaign_id: str, text: str) -> datetime | None:
    """Return when staff last shared this *text* of an exhibit, if they did."""
    return log.find_entry_time(session, _KEPT, _name_decision(campaign_id, _EXHIBIT + text, digest_of(text)))


def _was_kept(
    session: Session, campaign_id: str, scope: str | None, mention: Mention, reader: Reader = MEMBERS
) -> bool:
    """Return True if staff kept the passage in *scope* or, for a guess, its words for the same reader."""
    subjects = [_name_decision(campaign_id, scope, mention.digest)] if scope else []
    if mention.is_guess:
        subjects.append(_name_guess(campaign_id, reader, mention.words))
    return any(log.find_entry_position(session, _KEPT, subject) is not None for subject in subjects)


def _get_scope(reader: Reader, value: Any) -> str:
    """Return what a kept passage is logged under: its text and reader, or all the public pages."""
    return _SCOPES[reader.kind] + ("" if reader == PUBLIC_PAGES else "\n".join(list_strings(value)))


def _name_guess(campaign_id: str, reader: Reader, words: str) -> str:
    return _name_decision(campaign_id, _SCOPES[reader.kind], words)


def _name_decision(campaign_id: str, scope: str, digest: str) -> str:
    return hash_token(digest_of([campaign_id, scope.split(), digest]))


def list_secret_terms(session: Session, campaign_id: str, value: Any) -> list[str]:
    """Return the secrets in a text or JSON *value*, even if the letter has them. Show them only to staff."""
    mentions = TermIndex(*list_terms(session, campaign_id)).find(value)
    return list(dict.fromkeys(mention.term.text for mention in mentions))


def drop_unshareable(session: Session, campaign_id: str, text: str, reader_id: str) -> str:
    """Return a stored *text* for sending again, or "" if it is hidden or would raise the question."""
    problems = _find_problems(SecretSearch(session, campaign_id, Reader.member(reader_id)), "", text)
    return "" if problems or is_hidden(session, campaign_id, text, reader_id) else text


def is_publishable(session: Session, campaign_id: str, value: Any) -> bool:
    """Return False if a public text is hidden, or has a secret that staff have not kept.

    It is searched on reading, so that a name leaves the public pages as soon as its company removes it.
    A guess removes nothing: staff find it among the texts to check.
    """
    return build_publishable_check(session, campaign_id)(value)


def build_publishable_check(session: Session, campaign_id: str) -> Callable[[Any], bool]:
    """Return `is_publishable` for several texts of one page. It reads the secrets only once."""
    search = SecretSearch(session, campaign_id, PUBLIC_PAGES, can_omit=True)

    def check(value: Any) -> bool:
        return not is_hidden(session, campaign_id, value) and all(
            mention.is_guess
            or _was_kept(session, campaign_id, _get_scope(PUBLIC_PAGES, value), mention, PUBLIC_PAGES)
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


def is_withheld(session: Session, actor: Actor, campaign_id: str, value: Any) -> bool:
    """Return True if the stored text or JSON *value* must be hidden from the actor."""
    return not actor.is_staff and is_hidden(session, campaign_id, value, actor.member_id)


def enqueue_mention_report(session: Session, actor: Actor, campaign_id: str, member_id: str) -> None:
    """Have staff emailed if shared texts mention a company that has just withheld its name."""
    payload = {"campaign_id": campaign_id, "member_id": member_id}
    enqueue_job(session, MENTIONS_JOB, f"{MENTIONS_JOB}:{new_id()}", payload, actor.at)


def list_unchecked_cases(session: Session, marker: str = EVERY_TEXT) -> list[str]:
    """Return the IDs of the campaigns in which a migration has hidden the key *marker*."""
    return list(session.scalars(sa.select(HiddenText.campaign_id).filter_by(key_hash=hash_token(marker))))


def list_strings(value: Any) -> list[str]:
    """Return the non-empty strings in a JSON value."""
    if isinstance(value, Mapping | list | tuple):
        items = value.values() if isinstance(value, Mapping) else value
        return [text for item in items for text in list_strings(item)]
    return [value] if value and isinstance(value, str) else []
