"""Create, edit and query the association and its members."""

from collections.abc import Iterable, Mapping, Sequence
from itertools import batched
from typing import Any, Final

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
from portal.identity.people.email_addresses import address_key
from portal.jobs import queue
from portal.members.authority_rules import is_same_person_name
from portal.members.details import get_member_details
from portal.members.dto import AssociationView, MemberView, RollMember, original_language
from portal.members.invitations.revocation import revoke_outdated_invitations
from portal.members.models import Association, Colleague, Member, MemberKind, Merged
from portal.members.names import OrderRule, sort_members
from portal.members.people import appointments
from portal.members.people.access import end_access
from portal.members.people.colleagues import CompanyPerson
from portal.members.registry import validation
from portal.members.registry.cells import find_member_country
from portal.members.registry.name_index import NameIndex

CREATE_SEAL_JOB: Final = "seal.create"
"""The job kind that creates a new association's self-signed seal."""

# --- Association ---


def get_association(session: Session) -> AssociationView:
    """Return this installation's association. Raises `NotFound` if it has not been set up."""
    view = find_association(session, None)
    if view is None:
        raise NotFound(msg("The association’s name and address have not been entered yet."))
    return view


def find_association(session: Session, _actor: Actor | None) -> AssociationView | None:
    """Return the association, or None if it has not been set up. Used by the base template."""
    row = db.get_row(session, Association, 1)
    if row is None:
        return None
    return AssociationView(
        names=row.names,
        code=row.code,
        address=row.address,
        contact=row.contact,
        language=row.language,
        order_rule=row.order_rule,
        settings=row.settings,
    )


def association_uses_japanese(session: Session) -> bool:
    """Return `AssociationView.uses_japanese`, or False before setup."""
    view = find_association(session, None)
    return view is not None and view.uses_japanese


def get_default_country(session: Session) -> str:
    """Return the country of a new member: the association's, else the one that ends its address.

    Failing both, return JP for a Japanese association and "" (unknown) for any other. A Japanese name counts
    only in Japan's time zone, because an association abroad gets one with its first bilingual letter.
    """
    view = find_association(session, None)
    texts = (
        [view.settings.get("country", ""), *(lines[-1] for lines in view.address.values() if lines)]
        if view
        else []
    )
    is_abroad = (
        view and view.language != "ja" and view.settings.get("timezone") not in {None, "", "Asia/Tokyo"}
    )
    fallback = "JP" if view is None or (view.uses_japanese and not is_abroad) else ""
    return next(filter(None, map(find_member_country, filter(None, texts))), fallback)


def set_association(
    session: Session,
    actor: Actor,
    *,
    names: Mapping[str, str],
    code: str,
    address: Mapping[str, Sequence[str]],
    contact: str,
    language: str = "ja",
    order_rule: str = "gojuon",
    settings: Mapping[str, Any] | None = None,
    choices: Mapping[str, Any] | None = None,
    expected_digest: str | None = None,
    with_seal: bool = False,
) -> AssociationView:
    """Create or update the association.

    *settings* replaces all additional settings (None keeps them), and *choices* then overrides individual
    ones. Raises `StaleDataError` if *expected_digest*, the digest of the values that the form displayed, is
    out of date. *with_seal* has the worker create a seal in the association's name, if the association is
    new.
    """
    require_permission(actor, Permission.association_edit)
    problems = validation.get_association_errors(names, code, contact, order_rule, address)
    if problems:
        raise ValidationError(problems)
    row = session.get(Association, 1, with_for_update=True)
    if expected_digest and row is not None and get_association(session).digest != expected_digest:
        raise StaleDataError(
            msg("Another user has changed the association’s details. Review the latest version.")
        )
    values: dict[str, Any] = {
        "names": _drop_blank(names),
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
    if translated := values["settings"].get("translated_names"):
        values["settings"]["translated_names"] = [code for code in translated if code in values["names"]]
    if row is None:
        session.add(Association(id=1, **values))
        if with_seal:
            queue.enqueue_job(session, CREATE_SEAL_JOB, CREATE_SEAL_JOB, {}, actor.at)
    else:
        for name, value in values.items():
            setattr(row, name, value)
    session.flush()
    revoke_outdated_invitations(session, actor)
    view = get_association(session)
    log.append(session, actor, "members:association:edited", "association", {"names": dict(view.names)})
    return view


def update_association_settings(
    session: Session, actor: Actor, *, choices: Mapping[str, Any], expected_digest: str
) -> AssociationView:
    """Update individual settings of the association. See `set_association` for *expected_digest*."""
    current = get_association(session)
    return set_association(
        session,
        actor,
        names=current.names,
        code=current.code,
        address=current.address,
        contact=current.contact,
        language=current.language,
        order_rule=current.order_rule,
        choices=choices,
        expected_digest=expected_digest,
    )


def add_association_name(session: Session, actor: Actor, *, language: str, name: str) -> AssociationView:
    """Give the association a name in *language*, unless it has one, for letters that need that language."""
    current = get_association(session)
    added = {language} - current.names.keys()
    return set_association(
        session,
        actor,
        names={language: name, **current.names},
        code=current.code,
        address=current.address,
        contact=current.contact,
        language=current.language,
        order_rule=current.order_rule,
        choices={"translated_names": sorted({*current.settings.get("translated_names", ()), *added})},
        expected_digest=current.digest,
    )


# --- Members ---

MEMBER_RENAMED_JOB: Final = "signoffs.report_member_rename"


def _drop_blank(texts: Mapping[str, str]) -> dict[str, str]:
    return {key: text.strip() for key, text in texts.items() if text and text.strip()}


def member_view(row: Member) -> MemberView:
    """Build the view of a member row. Private to this package."""
    return MemberView(
        id=row.id,
        kind=row.kind.value,
        slug=row.slug,
        names=row.names,
        reading=row.reading,
        category=row.category,
        country=row.country,
        weight=row.weight,
        corporate_number=row.corporate_number,
        lei=row.lei,
        contact_email=row.contact_email,
        left_at=row.left_at,
        logo=row.logo,
        contact_name=row.contact_name,
        contact_title=row.contact_title,
        contact_changed_at=row.contact_changed_at,
        contact_language=row.contact_language,
        former_names=tuple(row.former_names or ()),
        **get_member_details(row),
    )


def build_member_search_key(row: validation.MemberRow | Member) -> str:
    """Return the normalized search text for a member. Private to this package."""
    names = [*row.names.values(), *filter(None, [row.legal_name])]
    return normalization.build_search_text(
        [*names, row.reading, row.slug or "", row.corporate_number or "", row.lei or ""]
    )


def _to_column_values(row: validation.MemberRow) -> dict[str, Any]:
    contact = {
        "contact_name": row.contact_name,
        "contact_title": row.contact_title,
        "contact_language": row.contact_language,
    }
    return {
        "kind": MemberKind(row.kind),
        "slug": row.slug,
        "names": dict(row.names),
        **get_member_details(row),
        "reading": row.reading,
        "category": row.category,
        "country": row.country,
        "weight": row.weight,
        "corporate_number": row.corporate_number,
        "lei": row.lei,
        "contact_email": row.contact_email,
        **{key: text for key, text in contact.items() if text is not None},
        "search_key": build_member_search_key(row),
    }


def create_member(
    session: Session, actor: Actor, *, row: validation.MemberRow, require_reading: bool = True
) -> MemberView:
    """Create a member. Raises `ValidationError`, or `Conflict` for a duplicate code or identifier.

    Without *require_reading*, a Japanese name may lack its reading, and sorts after those that have one.
    """
    require_permission(actor, Permission.member_edit)
    _validate_row(row, require_reading=require_reading)
    _check_unique(session, row, None)
    return member_view(insert_members(session, actor, [row])[0])


def insert_members(session: Session, actor: Actor, rows: Iterable[validation.MemberRow]) -> list[Member]:
    """Store new members in one batch. The caller has validated them and checked the permission."""
    members = [Member(id=new_id(), created_at=actor.at, **_to_column_values(row)) for row in rows]
    session.add_all(members)
    session.flush()
    for member in members:
        log.append(session, actor, "members:member:entered", member.id, {"names": dict(member.names)})
    return members


def edit_member(
    session: Session,
    actor: Actor,
    *,
    member_id: str,
    row: validation.MemberRow,
    expected_digest: str,
    require_reading: bool = True,
    binding: str | None = None,
    is_correction: bool | None = None,
) -> MemberView:
    """Update a member. *expected_digest* is the digest that the form displayed.

    A new contact address ends the former one's access, and receives its letters. The new contact also becomes
    the signer, unless *is_correction*, which by default means that the name is the same. Another name at the
    same address gets new requests, unless *is_correction*. See `create_member` for *require_reading*, and
    `end_access` for *binding*.
    """
    require_permission(actor, Permission.member_edit)
    _validate_row(row, require_reading=require_reading)
    member = db.lock_row(session, Member, member_id)
    if member.is_supporter:
        raise NotFound
    if member_view(member).digest != expected_digest:
        raise StaleDataError(
            msg("Another user has changed this member’s details. Review the latest version.")
        )
    _check_unique(session, row, member_id)
    before, after = {*member.names.values(), member.legal_name}, {*row.names.values(), row.legal_name}
    if (member.names, member.legal_name) != (row.names, row.legal_name):
        enqueue_rename_job(session, actor, member_id)
        member.former_names = sorted(before.union(member.former_names or ()) - after - {""})
        member.proposed_names = {
            field: name for field, name in (member.proposed_names or {}).items() if name not in after
        }
    former_email = member.contact_email or member.blanked_email
    is_new_address = address_key(row.contact_email) != address_key(member.contact_email)
    if is_correction is None:
        is_correction = bool(row.contact_name) and row.contact_name == member.contact_name
    if is_new_address or row.contact_name not in {None, member.contact_name}:
        member.contact_changed_at = actor.at
    if row.contact_name not in {None, member.contact_name}:
        _rename_contact(session, actor, member, row, ends_access=not (is_new_address or is_correction))
    for name, value in _to_column_values(row).items():
        setattr(member, name, value)
    if is_new_address:
        member.joined_at = None
        revoke_outdated_invitations(session, actor, member_id)
        member.blanked_email = "" if member.contact_email else former_email
    if address_key(member.contact_email) not in {"", address_key(former_email)}:
        _replace_contact(session, actor, member, former_email, binding, is_correction=is_correction)
    session.flush()
    log.append(session, actor, "members:member:edited", member.id, {"names": dict(member.names)})
    return member_view(member)


def _rename_contact(
    session: Session, actor: Actor, member: Member, row: validation.MemberRow, *, ends_access: bool
) -> None:
    """Replace the name at the contact's mailbox. With *ends_access*, another person gets new requests."""
    name, email = row.contact_name or "", row.contact_email
    appointed = appointments.get_appointee_name(session, member.id, email)
    if name:
        appointments.clear_appointee(session, member.id, email)
    elif appointed:  # They still read the mailbox.
        return
    former = appointed or member.contact_name
    if ends_access and email and former and not is_same_person_name(former, name):
        was_dismissed = appointments.is_former_signer(session, member.id, email)
        end_access(session, actor, member.id, email, pass_to_contact=True)
        if not was_dismissed:  # The mailbox keeps its role.
            appointments.clear_dismissal(session, member.id, email)


def _replace_contact(
    session: Session,
    actor: Actor,
    member: Member,
    former_email: str,
    binding: str | None,
    *,
    is_correction: bool,
) -> None:
    """Settle who signs, and end the former contact's access unless they stay as a colleague."""
    query = sa.select(Colleague).where(Colleague.member_id == member.id)
    colleagues = {row.email_key: row for row in session.scalars(query)}
    key, former_key = address_key(member.contact_email), address_key(former_email)
    if promoted := colleagues.get(key):
        session.delete(promoted)
        session.flush()
    if is_correction:
        appointments.move_signer_status(session, member, former_email)
        if not promoted and (copied := colleagues.pop(former_key, None)):
            copied.email, copied.email_key = member.contact_email, key
    else:
        appointments.store_signer(session, member, CompanyPerson(member.contact_email))
    if former_key and former_key not in colleagues:
        end_access(session, actor, member.id, former_email, pass_to_contact=True, binding=binding)


def enqueue_rename_job(session: Session, actor: Actor, member_id: str) -> None:
    """Have the member asked to confirm its new name in each unissued letter that it has signed."""
    key = f"{MEMBER_RENAMED_JOB}:{new_id()}"
    queue.enqueue_job(session, MEMBER_RENAMED_JOB, key, {"member_id": member_id}, actor.at)


class DuplicateMemberError(Conflict):
    """A code or identifier already belongs to the member ``member_id``."""

    def __init__(self, message: LazyMessage, member_id: str) -> None:
        super().__init__(message)
        self.member_id = member_id


def find_members_by_name(
    session: Session, actor: Actor, *, names: Iterable[str], besides: str | None = None
) -> tuple[MemberView, ...]:
    """Return the members that `NameIndex` finds for one of *names*, with any legal form.

    Two companies can share a name, so the user is warned and decides. *besides* is a member ID to exclude.
    """
    require_permission(actor, Permission.member_read)
    index = NameIndex(list_members(session, actor, with_left=True))
    merged_ids = set(session.scalars(sa.select(Merged.member_id)))
    matches = {one.id: one for name in names for one in (*index.find(name), *index.find_namesakes(name))}
    return tuple(one for one in matches.values() if one.id != besides and one.id not in merged_ids)


def _validate_row(row: validation.MemberRow, *, require_reading: bool = True) -> None:
    if problems := validation.get_member_row_errors(row, require_reading=require_reading):
        raise ValidationError(problems)


def _check_unique(session: Session, row: validation.MemberRow, own_id: str | None) -> None:
    for column, value in (
        (Member.slug, row.slug),
        (Member.corporate_number, row.corporate_number),
        (Member.lei, row.lei),
    ):
        if value is None:
            continue
        other = session.scalars(sa.select(Member).where(column == value)).first()
        if other is not None and other.id != own_id:
            language = original_language(other.names, other.country)
            raise DuplicateMemberError(
                msg(
                    "“%(value)s” already belongs to %(name)s. Edit that member instead.",
                    value=value,
                    name=other.names.get(language, ""),
                ),
                other.id,
            )


def get_member(session: Session, actor: Actor, *, member_id: str) -> MemberView:
    """Return a member. Staff may read any and other users only their own; otherwise raise `NotFound`."""
    row = session.get(Member, member_id)
    if row is None or (actor.member_id != member_id and (row.is_supporter or not actor.is_staff)):
        raise NotFound
    return member_view(row)


def list_members(
    session: Session,
    actor: Actor,
    *,
    search: str = "",
    category: str = "",
    with_left: bool = False,
    order: OrderRule | None = None,
) -> tuple[MemberView, ...]:
    """List members in *order*, or by reading. *search* matches parts of names, readings and codes."""
    require_permission(actor, Permission.member_read)
    # Searches are not cached, to avoid one cache entry per search term.
    run_query = _query_members if search else db.cached_query(_query_members)
    return run_query(session, search, category, order, with_left=with_left)


def _query_members(
    session: Session, search: str, category: str, order: OrderRule | None, *, with_left: bool
) -> tuple[MemberView, ...]:
    query = sa.select(Member).where(~Member.is_supporter).order_by(Member.reading, Member.id)
    if not with_left:
        query = query.where(Member.left_at.is_(None))
    if search.strip():
        # A search that consists only of punctuation matches nothing.
        query = query.where(
            db.search_condition(Member.search_key, normalization.parse_search_query(search) or ((),))
        )
    if category:
        query = query.where(Member.category == category)
    views = tuple(member_view(row) for row in session.scalars(query))
    return views if order is None else sort_members(views, order)


def list_member_categories(session: Session, actor: Actor) -> tuple[str, ...]:
    """Return the categories in use, sorted."""
    require_permission(actor, Permission.member_read)
    return tuple(sorted({row.category for row in _select_categories_and_countries(session)} - {""}))


def list_member_countries(session: Session, actor: Actor) -> tuple[str, ...]:
    """Return the members' countries, sorted."""
    require_permission(actor, Permission.member_read)
    return tuple(sorted({row.country for row in _select_categories_and_countries(session)} - {""}))


def uses_member_weights(session: Session) -> bool:
    """Return True if any member has a voting weight other than 1. The caller must check permissions."""
    return any(row.weight != 1 for row in _select_categories_and_countries(session))


def members_differ_in(session: Session, field: str) -> bool:
    """Return True if current members differ in ``category`` or ``country``. The caller checks access."""
    return len({getattr(row, field) for row in _select_categories_and_countries(session) if row.current}) > 1


@db.prepared_query
def _select_categories_and_countries() -> sa.Executable:
    query = sa.select(
        Member.category, Member.country, Member.weight, Member.left_at.is_(None).label("current")
    )
    return query.where(~Member.is_supporter).distinct()


# --- Lookups for other packages ---


def load_member(session: Session, member_id: str) -> MemberView:
    """Return a member by ID, or raise `NotFound`. The caller must check permissions."""
    row = session.get(Member, member_id)
    if row is None:
        raise NotFound
    return member_view(row)


@db.prepared_query
def _select_by_ids(ids: tuple[str, ...]) -> sa.Select[Member]:
    return sa.select(Member).where(Member.id.in_(ids))


def load_members(session: Session, member_ids: Iterable[str]) -> Mapping[str, MemberView]:
    """Return members by ID, omitting unknown IDs."""
    ids = sorted(member_ids)
    if len(ids) == 1:  # The request's access check has usually cached this row.
        member = db.get_row(session, Member, ids[0])
        return {member.id: member_view(member)} if member else {}
    views: dict[str, MemberView] = {}
    for batch in batched(ids, 5_000, strict=False):  # SQLite allows 32,766 parameters.
        rows = _select_by_ids(session, batch)
        views.update((row.id, member_view(row)) for row in rows)
    return views


def member_names(session: Session, member_ids: Iterable[str]) -> Mapping[str, Mapping[str, str]]:
    """Return each member's names by language, keyed by member ID. Unknown IDs are omitted."""
    return {key: view.names for key, view in load_members(session, member_ids).items()}


def select_member_names(member_id: sa.SQLColumnExpression[str]) -> sa.ScalarSelect[Any]:
    """Return `member_names` for the column *member_id*, as a subquery."""
    return sa.select(Member.names).where(Member.id == member_id).correlate_except(Member).scalar_subquery()


def find_by_slug(session: Session, slugs: Iterable[str]) -> Mapping[str, str]:
    """Return member IDs by the association's own codes, omitting unknown codes."""
    # A merged entry's code resolves to the surviving entry.
    current_id = sa.func.coalesce(Merged.into_id, Member.id)
    rows = session.execute(
        sa.select(Member.slug, current_id)
        .outerjoin(Merged, Merged.member_id == Member.id)
        .where(Member.slug.in_(list(slugs)))
    )
    return {slug: member_id for slug, member_id in rows if slug}


def include_merge_targets(session: Session, member_ids: Iterable[str]) -> set[str]:
    """Return these IDs plus those of the entries that they have been merged into."""
    resolved, frontier = set[str](), set(member_ids)
    while frontier:
        resolved |= frontier
        frontier = (
            set(session.scalars(sa.select(Merged.into_id).where(Merged.member_id.in_(frontier)))) - resolved
        )
    return resolved


def roll_members(session: Session, member_ids: Iterable[str]) -> tuple[RollMember, ...]:
    """Return the members in the form that a round's roll freezes, in the order of *member_ids*.

    Raises `NotFound` if any of them does not exist.
    """
    ids = list(member_ids)
    views = load_members(session, ids)
    if len(views) != len(set(ids)):
        raise NotFound
    return tuple(
        RollMember(
            member_id=view.id,
            names=view.names,
            language=original_language(view.names, view.country),
            reading=view.reading,
            category=view.category,
            country=view.country,
            weight=view.weight,
            kind=view.kind,
            legal_name=view.legal_name,
        )
        for view in (views[member_id] for member_id in ids)
    )
