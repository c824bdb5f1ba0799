"""The list of members and its export, and the association's page."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

from flask import render_template, request
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.actor import Actor
from portal.core.i18n.messages import msg
from portal.core.permissions import Permission
from portal.members import filters
from portal.members import service as members
from portal.members.invitations.overview import get_join_statuses
from portal.members.invitations.revocation import can_join_without_account
from portal.members.names import get_order_rule_for_language
from portal.members.people.colleagues import list_colleagues
from portal.members.people.service import get_contact
from portal.members.people.signers import get_company_signers
from portal.members.registry import ordering
from portal.members.registry.service import uses_member_weights
from portal.members.views.base import bp
from portal.web.access import route
from portal.web.components import tables
from portal.web.components.table_view import TableListing, get_table_listing
from portal.web.context import current_actor, current_language
from portal.web.layout import shows_japanese
from portal.web.responses import make_download_response


@route(bp, "/members", Permission.member_read)
def index() -> ResponseReturnValue:
    """List members with their contacts and invitations, and any company names that await a decision."""
    act = current_actor()
    table = _get_table(act)
    page = _load_page(act, table)
    statuses = db.read(get_join_statuses, act)
    rows = [member for member in page.rows if member.id in statuses]  # One may have just been merged.
    ids = [member.id for member in rows]
    signers = db.fetch(get_company_signers, ids)
    signatories = db.read(members.find_members_with_signatory, act, member_ids=ids)
    has_other_signer = any(signers.get(member.id) != get_contact(member) for member in rows)
    is_strict = not db.fetch(can_join_without_account)
    is_used = {
        "actions": act.may(Permission.member_edit),
        "signatory": is_strict or has_other_signer,
        "category": bool(db.read(members.list_member_categories, act)),
        "country": len(db.read(members.list_member_countries, act)) > 1,
        "weight": db.fetch(uses_member_weights),
        "reading": current_language() == "ja" and any(member.reading for member in rows),
    }
    return render_template(
        "members/index.html",
        members=rows,
        table=_hide_unused(table.with_page(page), is_used),
        statuses=statuses,
        state_labels=filters.JOIN_STATE_LABELS,
        has_uninvited=any(status.needs_invitation for status in statuses.values()),
        signers=signers,
        copied={key: len(people) for key, people in db.fetch(list_colleagues, ids).items()},
        signatories=signatories,
        is_strict=is_strict,
        can=get_allowed_actions(),
    )


def _hide_unused(table: TableListing, is_used: Mapping[str, bool]) -> TableListing:
    """Remove the unused columns and their filters, except those by which the URL sorts or filters."""
    hidden = {name for name, used in is_used.items() if not used} - {table.wanted.sort, *table.wanted.chosen}
    columns = tuple(column for column in table.spec.columns if column.name not in hidden)
    if "signatory" in hidden:  # Every contact is the signer.
        columns = tuple(
            replace(one, label=msg("Signer")) if one.name == "contact" else one for one in columns
        )
    choices = tuple(choice for choice in table.spec.choices if choice.name not in hidden)
    return replace(table, spec=replace(table.spec, columns=columns, choices=choices))


def _get_table(act: Actor) -> TableListing:
    spec = filters.build_member_table_spec(
        db.read(members.list_member_categories, act),
        db.read(members.list_member_countries, act),
        with_readings=shows_japanese(),
    )
    return get_table_listing(spec)


def _load_page(act: Actor, table: TableListing) -> tables.TablePage[members.MemberView]:
    """Return the requested page. In the default order and without filters, only its rows are loaded."""
    if table.wanted.filtered or table.wanted.sort != "name" or table.wanted.descending:
        return tables.paginate_rows(table.spec, table.wanted, _query_members(act, table))
    ids = db.read(ordering.list_member_ids, act, language=current_language())
    page = tables.paginate_rows(table.spec, table.wanted, ids)
    views = db.fetch(members.load_members, page.rows)
    return tables.TablePage(
        tuple(views[member_id] for member_id in page.rows), page.page, page.pages, page.found
    )


def _query_members(act: Actor, table: TableListing) -> tuple[members.MemberView, ...]:
    """Return all members that match the query string, without pagination."""
    query = table.wanted
    matches = db.read(
        members.list_members,
        act,
        search=query.text,
        category=query.get_filter("category"),
        order=get_order_rule_for_language(current_language()),
    )
    if state := query.get_filter("invitation"):
        ids = {key for key, status in db.read(get_join_statuses, act).items() if status.main.state == state}
        matches = tuple(member for member in matches if member.id in ids)
    can_sign = None
    if query.get_filter("signatory"):
        can_sign = set(db.fetch(get_company_signers, None))
    return filters.filter_and_sort_members(query, matches, can_sign=can_sign)


@route(bp, "/members.csv", Permission.member_read)
def export() -> ResponseReturnValue:
    """Export the selected members, or all matching ones, as a CSV file that can be imported again."""
    matches = _query_members(current_actor(), _get_table(current_actor()))
    ids = set(request.args.getlist("member"))
    chosen = [member for member in matches if not ids or member.id in ids]
    colleagues = db.fetch(list_colleagues)
    signers = db.fetch(get_company_signers, None)
    data = members.write_members_csv(
        chosen,
        colleagues=[colleagues.get(member.id, ()) for member in chosen],
        signers=[signers.get(member.id) for member in chosen],
    )
    return make_download_response(data, "members.csv", "text/csv")


def get_allowed_actions() -> dict[str, bool]:
    """Return what the user may do on the pages about members."""
    act = current_actor()
    return {
        "edit": act.may(Permission.member_edit),
        "erase": act.may(Permission.person_manage),
        "merge": act.may(Permission.member_merge),
        "invite": act.may(Permission.invitation_send),
        "seats": act.may(Permission.seat_manage),
        "import": act.may(Permission.member_import),
        "association": act.may(Permission.association_edit),
        "providers": act.may(Permission.provider_read),
    }


@route(bp, "/association", Permission.member_read)
def association() -> ResponseReturnValue:
    """List the association's staff and officers, and their invitations."""
    act = current_actor()
    return render_template(
        "members/association.html",
        seats=db.read(members.list_seats, act, member_id=None),
        invitations=db.read(members.list_invitations, act, member_id=None),
        role_labels=members.ROLE_LABELS,
        act=act,
        can=_get_association_actions(),
    )


def _get_association_actions() -> dict[str, bool]:
    """Return the allowed actions on the association, whose seats and invitations need an administrator."""
    allowed = get_allowed_actions()
    return allowed | {name: allowed[name] and allowed["association"] for name in ("invite", "seats")}
