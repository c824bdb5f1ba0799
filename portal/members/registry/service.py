"""The registry: the association itself and its members. Use cases."""

from __future__ import annotations

import unicodedata
from collections.abc import Iterable, Mapping, Sequence
from typing import Any

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.audit import log
from portal.core import normalization
from portal.core.actor import Actor, require_permission
from portal.core.errors import Conflict, NotFound, StaleDataError, ValidationError
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.members.dto import AssociationView, MemberView, RollMember, original_language
from portal.members.models import Association, Member, MemberKind, Merged
from portal.members.names import OrderRule, ordered
from portal.members.registry import spreadsheet

# --- the association ------------------------------------------------------------------------------


def association(session: Session) -> AssociationView:
    """The association of this installation. Raises `NotFound` before it was entered."""
    found = find_association(session, None)
    if found is None:
        raise NotFound(msg("The association’s name and address have not been entered yet."))
    return found


def find_association(session: Session, _act: Actor | None) -> AssociationView | None:
    """The association, or None before it was entered (for the frame around pages)."""
    row = db.row(session, Association, 1)
    if row is None:
        return None
    return AssociationView(
        row.names, row.code, row.address, row.contact, row.language, row.order_rule, row.settings
    )


def set_association(
    session: Session,
    act: Actor,
    *,
    names: Mapping[str, str],
    code: str,
    address: Mapping[str, Sequence[str]],
    contact: str,
    language: str = "ja",
    order_rule: str = "gojuon",
    settings: Mapping[str, Any] | None = None,
    choices: Mapping[str, Any] | None = None,
    shown: str | None = None,
) -> AssociationView:
    """Enter or change the association. *shown* is the digest of the form's values: `StaleDataError` if they moved.

    *settings* replaces all further settings (None: they stay); *choices* then changes single ones.
    """
    require_permission(act, Permission.association_edit)
    problems = spreadsheet.association_problems(names, code, contact, order_rule)
    if problems:
        raise ValidationError(problems)
    row = session.get(Association, 1, with_for_update=True)
    if shown and row is not None and association(session).digest != shown:
        raise StaleDataError(msg("Somebody changed the association meanwhile. Read again what it is now."))
    values: dict[str, Any] = {
        "names": _filled(names),
        "code": code,
        "address": {key: [line for line in lines if line] for key, lines in address.items()},
        "contact": contact,
        "language": language,
        "order_rule": order_rule,
        "settings": {
            **(settings if settings is not None else row.settings if row else {}),
            **(choices or {}),
        },
    }
    if row is None:
        session.add(Association(id=1, **values))
    else:
        for name, value in values.items():
            setattr(row, name, value)
    session.flush()
    view = association(session)
    log.append(session, act, "members:association:edited", "association", {"names": dict(view.names)})
    return view


def choose(session: Session, act: Actor, *, choices: Mapping[str, Any], shown: str) -> AssociationView:
    """Change only single further settings of the association. *shown* as in `set_association`."""
    now = association(session)
    return set_association(
        session,
        act,
        names=now.names,
        code=now.code,
        address=now.address,
        contact=now.contact,
        language=now.language,
        order_rule=now.order_rule,
        choices=choices,
        shown=shown,
    )


# --- members --------------------------------------------------------------------------------------


def _filled(texts: Mapping[str, str]) -> dict[str, str]:
    return {key: text.strip() for key, text in texts.items() if text and text.strip()}


def member_view(row: Member) -> MemberView:
    """The frozen value of a row (for this room)."""
    return MemberView(
        row.id,
        row.kind.value,
        row.slug,
        row.names,
        row.reading,
        row.category,
        row.country,
        row.weight,
        row.corporate_number,
        row.lei,
        row.contact_email,
        row.left_at,
    )


def search_key_of(row: spreadsheet.MemberRow | Member) -> str:
    """What a member is found by (for this room)."""
    return normalization.stored(
        [*row.names.values(), row.reading, row.slug or "", row.corporate_number or "", row.lei or ""]
    )


def _values(row: spreadsheet.MemberRow) -> dict[str, Any]:
    return {
        "kind": MemberKind(row.kind),
        "slug": row.slug,
        "names": dict(row.names),
        "reading": row.reading,
        "category": row.category,
        "country": row.country,
        "weight": row.weight,
        "corporate_number": row.corporate_number,
        "lei": row.lei,
        "contact_email": row.contact_email,
        "search_key": search_key_of(row),
    }


def create_member(session: Session, act: Actor, *, row: spreadsheet.MemberRow) -> MemberView:
    """Enter a member. Raises `ValidationError`, and `Conflict` where a member has that code or identifier."""
    require_permission(act, Permission.member_edit)
    _refuse_bad(row)
    _refuse_duplicate(session, row, None)
    member = Member(id=new_id(), created_at=act.at, **_values(row))
    session.add(member)
    session.flush()
    log.append(session, act, "members:member:entered", member.id, {"names": dict(member.names)})
    return member_view(member)


def edit_member(
    session: Session, act: Actor, *, member_id: str, row: spreadsheet.MemberRow, shown: str
) -> MemberView:
    """Change a member; *shown* is the digest of what the form showed. What was signed keeps its names."""
    require_permission(act, Permission.member_edit)
    _refuse_bad(row)
    member = db.lock(session, Member, member_id)
    if member_view(member).digest != shown:
        raise StaleDataError(msg("Somebody changed this member meanwhile. Read again what it is now."))
    _refuse_duplicate(session, row, member_id)
    for name, value in _values(row).items():
        setattr(member, name, value)
    session.flush()
    log.append(session, act, "members:member:edited", member.id, {"names": dict(member.names)})
    return member_view(member)


def _in_full(name: str) -> str:
    """㈱ and (有) as they are registered."""
    text = unicodedata.normalize("NFKC", name)
    return text.replace("(株)", "株式会社").replace("(有)", "有限会社")


class Duplicate(Conflict):
    """Another member has that code or identifier: *member_id*."""

    def __init__(self, sentence: LazyMessage, member_id: str) -> None:
        super().__init__(sentence)
        self.member_id = member_id


def same_name(
    session: Session, act: Actor, *, names: Iterable[str], besides: str | None = None
) -> tuple[MemberView, ...]:
    """The members whose name is one of *names* but for width, case, punctuation and ㈱.

    Two companies may well have one name; so whoever enters one is told, and decides. *besides*: not this one.
    """
    require_permission(act, Permission.member_read)
    known = _by_name(session)
    found = {row.id: row for name in names for row in known.get(normalization.letters(_in_full(name)), ())}
    return tuple(member_view(row) for row in found.values() if row.id != besides)


def taken_names(
    session: Session, act: Actor, *, rows: Sequence[spreadsheet.MemberRow]
) -> Mapping[int, MemberView]:
    """Of *rows* to be imported, by place: a member of the same name that has another code, or none."""
    require_permission(act, Permission.member_import)
    known = _by_name(session)
    return {
        place: member_view(row)
        for place, given in enumerate(rows)
        for name in reversed([*given.names.values()])
        for row in known.get(normalization.letters(_in_full(name)), ())
        if given.slug is None or row.slug != given.slug
    }


def _by_name(session: Session) -> Mapping[tuple[str, ...], list[Member]]:
    found: dict[tuple[str, ...], list[Member]] = {}
    query = sa.select(Member).where(Member.left_at.is_(None)).order_by(Member.reading, Member.id)
    for row in session.scalars(query):
        for key in {normalization.letters(_in_full(name)) for name in row.names.values()} - {()}:
            found.setdefault(key, []).append(row)
    return found


def _refuse_bad(row: spreadsheet.MemberRow) -> None:
    problems = spreadsheet.problems_of(row)
    if problems:
        raise ValidationError(problems)


def _refuse_duplicate(session: Session, row: spreadsheet.MemberRow, own: str | None) -> None:
    for column, value in (
        (Member.slug, row.slug),
        (Member.corporate_number, row.corporate_number),
        (Member.lei, row.lei),
    ):
        if value is None:
            continue
        other = session.scalars(sa.select(Member).where(column == value)).first()
        if other is not None and other.id != own:
            name = original_language(other.names, other.country)
            raise Duplicate(
                msg(
                    "“%(value)s” already belongs to %(name)s. Edit that member instead of entering it twice.",
                    value=value,
                    name=other.names.get(name, ""),
                ),
                other.id,
            )


def get_member(session: Session, act: Actor, *, member_id: str) -> MemberView:
    """A member: any for staff, its own for a member's seat; `NotFound` else."""
    if not act.is_staff and act.member_id != member_id:
        raise NotFound
    return member(session, member_id)


def list_members(
    session: Session,
    act: Actor,
    *,
    search: str = "",
    category: str = "",
    with_left: bool = False,
    order: OrderRule | None = None,
) -> tuple[MemberView, ...]:
    """The registry in an *order*, else by reading; *search* finds parts of names, readings and codes."""
    require_permission(act, Permission.member_read)
    ask = (
        _listed if search else db.cached_query(_listed)
    )  # no copy of the registry is kept for each word typed
    return ask(session, search, category, order, with_left=with_left)


def _listed(
    session: Session, search: str, category: str, order: OrderRule | None, *, with_left: bool
) -> tuple[MemberView, ...]:
    query = sa.select(Member).order_by(Member.reading, Member.id)
    if not with_left:
        query = query.where(Member.left_at.is_(None))
    if search.strip():
        # Signs alone find nothing, as nobody's name is made of them.
        query = query.where(db.holds(Member.search_key, normalization.asked(search) or ((),)))
    if category:
        query = query.where(Member.category == category)
    found = tuple(member_view(row) for row in session.scalars(query))
    return found if order is None else ordered(found, order)


def categories(session: Session, act: Actor) -> tuple[str, ...]:
    """The categories in use, sorted."""
    require_permission(act, Permission.member_read)
    return tuple(sorted({row.category for row in _in_use(session)}))


def countries(session: Session, act: Actor) -> tuple[str, ...]:
    """The countries that members are in, sorted."""
    require_permission(act, Permission.member_read)
    return tuple(sorted({row.country for row in _in_use(session)}))


@db.prepared
def _in_use() -> sa.Executable:
    return sa.select(Member.category, Member.country).distinct()


# --- for other rooms ------------------------------------------------------------------------------


def member(session: Session, member_id: str) -> MemberView:
    """A member by id; `NotFound` if there is none. The caller decides who may see it."""
    row = session.get(Member, member_id)
    if row is None:
        raise NotFound
    return member_view(row)


@db.prepared
def _by_id(ids: tuple[str, ...]) -> sa.Select[Member]:
    return sa.select(Member).where(Member.id.in_(ids))


def members(session: Session, member_ids: Iterable[str]) -> Mapping[str, MemberView]:
    """Members by id; unknown ids are left out."""
    ids = sorted(member_ids)
    found: dict[str, MemberView] = {}
    for start in range(0, len(ids), 5_000):  # SQLite allows 32,766 parameters
        rows = _by_id(session, tuple(ids[start : start + 5_000]))
        found.update((row.id, member_view(row)) for row in rows)
    return found


def member_names(session: Session, member_ids: Iterable[str]) -> Mapping[str, Mapping[str, str]]:
    """Names by language, by member id; unknown ids are left out."""
    return {key: view.names for key, view in members(session, member_ids).items()}


def find_by_slug(session: Session, slugs: Iterable[str]) -> Mapping[str, str]:
    """Member ids by the association's own codes; unknown codes are left out."""
    into = sa.func.coalesce(Merged.into_id, Member.id)  # a code of an entry that was merged goes on
    rows = session.execute(
        sa.select(Member.slug, into)
        .outerjoin(Merged, Merged.member_id == Member.id)
        .where(Member.slug.in_(list(slugs)))
    )
    return {slug: member_id for slug, member_id in rows if slug}


def with_merged(session: Session, member_ids: Iterable[str]) -> set[str]:
    """These ids, and those of the entries that they were merged into since."""
    found, new = set[str](), set(member_ids)
    while new:
        found |= new
        new = set(session.scalars(sa.select(Merged.into_id).where(Merged.member_id.in_(new)))) - found
    return found


def roll_members(session: Session, member_ids: Iterable[str]) -> tuple[RollMember, ...]:
    """The members as a round freezes them in its roll, in the order of *member_ids*.

    Raises `NotFound` if one of them does not exist.
    """
    ids = list(member_ids)
    found = members(session, ids)
    if len(found) != len(set(ids)):
        raise NotFound
    return tuple(
        RollMember(
            view.id,
            view.names,
            original_language(view.names, view.country),
            view.reading,
            view.category,
            view.country,
            view.weight,
            view.kind,
        )
        for view in (found[member_id] for member_id in ids)
    )
