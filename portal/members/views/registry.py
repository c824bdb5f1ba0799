"""Registry pages: members, CSV import and export, and the association."""

from __future__ import annotations

import base64
from collections.abc import Mapping
from dataclasses import replace

from flask import redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.actor import Actor
from portal.core.errors import Conflict, FieldError, NotFound, ValidationError
from portal.core.i18n.messages import msg, msg_plural
from portal.core.permissions import Permission
from portal.members import filters
from portal.members import service as members
from portal.members.forms.registry import (
    ConfirmMemberImportForm,
    MemberForm,
    MemberImportForm,
)
from portal.members.names import get_order_rule_for_language
from portal.members.registry import ordering
from portal.members.registry.validation import get_member_row_errors
from portal.members.views.base import bp
from portal.web.access import route
from portal.web.components import tables
from portal.web.components.table_view import TableListing, get_table_listing
from portal.web.context import current_actor, current_language
from portal.web.form_errors import collect_form_errors
from portal.web.hooks import get_hooks
from portal.web.imports import (
    SETTINGS_CHANGED,
    ImportPreview,
    get_chosen_columns,
    has_changed_settings,
    read_import_choices,
    read_previous_choices,
)
from portal.web.layout import shows_japanese
from portal.web.responses import flash_and_redirect, flash_message, make_download_response


@route(bp, "/members", Permission.member_read)
def index() -> ResponseReturnValue:
    """List members with search, filters, sorting and selection."""
    act = current_actor()
    table = _get_table(act)
    page = _load_page(act, table)
    rows = page.rows
    return render_template(
        "members/index.html",
        members=rows,
        signers=_get_signers([member.id for member in rows]),
        table=table.with_page(page),
        signatories=db.read(
            members.find_members_with_signatory, act, member_ids=[member.id for member in rows]
        ),
        can=_get_allowed_actions(),
        may_ask=act.may(Permission.campaign_invite),
    )


def _get_signers(member_ids: list[str] | None) -> Mapping[str, object]:
    """Return the current signers by member id. Only staff see them."""
    query = get_hooks().get_current_signers
    return db.fetch(query, member_ids) if query and current_actor().is_staff else {}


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
    can_sign = None
    if query.get_filter("signatory"):
        can_sign = {*db.read(members.find_members_with_signatory, act), *_get_signers(None)}
    return filters.filter_and_sort_members(query, matches, can_sign=can_sign)


@route(bp, "/members.csv", Permission.member_read)
def export() -> ResponseReturnValue:
    """Export the selected members, or all matching ones, as a CSV file that can be imported again."""
    matches = _query_members(current_actor(), _get_table(current_actor()))
    ids = set(request.args.getlist("member"))
    data = members.write_members_csv(member for member in matches if not ids or member.id in ids)
    return make_download_response(data, "members.csv", "text/csv")


@route(bp, "/members/<member_id>", Permission.seat_read)
def show(member_id: str) -> ResponseReturnValue:
    """Show a member's entry, seats and invitations."""
    act = current_actor()
    current_id = db.read(members.resolve_merged_member, act, member_id=member_id)
    if current_id != member_id and act.is_staff:
        return redirect(url_for("members.show", member_id=current_id), 302)
    return render_template(
        "members/show.html",
        member=db.read(members.get_member, act, member_id=member_id),
        current_signer=_get_signers([member_id]).get(member_id),
        affiliates=db.read(members.list_affiliates, act, member_id=member_id),
        earlier=db.read(members.list_merged_entries, act, member_id=member_id) if act.is_staff else (),
        seats=db.read(members.list_seats, act, member_id=member_id),
        invitations=db.read(members.list_invitations, act, member_id=member_id),
        role_labels=members.ROLE_LABELS,
        act=act,
        can=_get_allowed_actions(),
    )


def _get_allowed_actions() -> dict[str, bool]:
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


@route(bp, "/members/new", Permission.member_edit, methods=["GET", "POST"])
def new() -> ResponseReturnValue:
    """Create a member."""
    form = MemberForm(country=db.fetch(members.get_default_country))
    problems: tuple[FieldError, ...] = ()
    namesakes: tuple[members.MemberView, ...] = ()
    duplicate = None
    if form.validate_on_submit():
        namesakes = _find_new_namesakes(form)
        try:
            if not namesakes:
                view = db.run(members.create_member, current_actor(), row=form.row)
                return flash_and_redirect(msg("Member added."), "members.show", member_id=view.id)
        except (ValidationError, Conflict) as error:
            problems, duplicate = collect_form_errors(form, error), getattr(error, "member_id", None)
    page = render_template(
        "members/edit.html",
        form=form,
        member=None,
        problems=problems,
        namesakes=namesakes,
        duplicate=duplicate,
    )
    return page, 422 if request.method == "POST" else 200


def _find_new_namesakes(form: MemberForm) -> tuple[members.MemberView, ...]:
    """Return members with the same name, unless the user has already been warned about all of them.

    Records them in the form as shown. Returns nothing while the form has validation errors.
    """
    if get_member_row_errors(form.row):
        return ()
    matches = db.read(members.find_members_by_name, current_actor(), names=list(form.row.names.values()))
    warned_ids = set((form.besides.data or "").split())
    form.besides.data = " ".join(member.id for member in matches)
    return () if {member.id for member in matches} <= warned_ids else matches


@route(bp, "/members/<member_id>/edit", Permission.member_edit, methods=["GET", "POST"])
def edit(member_id: str) -> ResponseReturnValue:
    """Edit a member."""
    view = db.read(members.get_member, current_actor(), member_id=member_id)
    form = MemberForm.from_view(view)
    problems: tuple[FieldError, ...] = ()
    duplicate = None
    if form.validate_on_submit():
        try:
            db.run(
                members.edit_member,
                current_actor(),
                member_id=member_id,
                row=form.row,
                shown=form.shown.data or "",
            )
        except (ValidationError, Conflict) as error:
            problems, duplicate = collect_form_errors(form, error), getattr(error, "member_id", None)
        else:
            if not set(view.names.values()) <= set(form.row.names.values()):
                message = msg(
                    "A letter that is already out for signature keeps the old name, unless you send it again."
                )
                flash_message(message)
            return flash_and_redirect(msg("Member updated."), "members.show", member_id=member_id)
    page = render_template(
        "members/edit.html", form=form, member=view, problems=problems, duplicate=duplicate
    )
    return page, 422 if request.method == "POST" else 200


# --- Import ---


@route(bp, "/members/import", Permission.member_import, methods=["GET", "POST"])
def import_() -> ResponseReturnValue:
    """Preview the changes that a members table would make, or read it again with other choices."""
    is_reread = "table" in request.form and not request.files.get("file")
    form = MemberImportForm(formdata=None) if is_reread else MemberImportForm()
    if not is_reread and not form.validate_on_submit():
        return render_template("members/import.html", form=form, plan=None), form.status_code
    data = _decode_table(request.form["table"]) if is_reread else form.file.data.read()
    act, schema = current_actor(), members.MEMBERS_SCHEMA
    previous = read_previous_choices(request.form, schema)
    errors: tuple[FieldError, ...] = ()
    try:
        choices = read_import_choices(request.form, schema)
    except ValidationError as error:
        choices, errors = previous, tuple(error.problems)
    plan = db.read(members.plan_import, act, data=data, choices=choices)
    if not plan.report.fields and choices != previous:
        # The chosen encoding or sheet is unreadable. Keep the controls on the page, to choose another.
        choices, errors = previous, plan.problems
        plan = db.read(members.plan_import, act, data=data, choices=choices)
    if choices.columns not in (None, previous.columns) and plan.lines:
        # Save only corrections: a vague heading that was right here must not outrank a better one later.
        detected = db.read(members.plan_import, act, data=data, choices=replace(choices, columns=None)).report
        corrections = {
            position: key
            for position, (key, default) in enumerate(zip(plan.report.fields, detected.fields, strict=True))
            if key != default
        }
        columns = get_chosen_columns(plan.report, replace(choices, columns=corrections))
        db.run(members.save_import_columns, act, columns=columns)
    new_lines = [line for line in plan.lines if line.member is None]
    table = base64.b64encode(data).decode() if plan.report.fields else ""
    return render_template(
        "members/import.html",
        form=form,
        plan=plan,
        errors=errors,
        preview=ImportPreview(plan.report, schema, choices) if table else None,
        carry={"table": table},
        new=new_lines,
        absent_by_email={
            member.contact_email.lower(): member for member in plan.absent if member.contact_email
        },
        fields=MemberForm(formdata=None),
        name_clashes=db.read(members.find_import_name_clashes, act, rows=[line.row for line in new_lines]),
        confirm=ConfirmMemberImportForm(formdata=None, table=table, shown=plan.digest),
    ), 422 if plan.problems or errors else 200


def _decode_table(text: str) -> bytes:
    """Return the file that the preview page carries in a hidden field."""
    try:
        return base64.b64decode(text, validate=True)
    except ValueError as error:  # Invalid base64 or non-ASCII input.
        raise NotFound from error


@route(bp, "/members/import/confirm", Permission.member_import, methods=["POST"])
def confirm() -> ResponseReturnValue:
    """Import the previewed file atomically."""
    form = ConfirmMemberImportForm()
    if not form.validate_on_submit():
        return redirect(url_for("members.import"), 303)
    if has_changed_settings(request.form, members.MEMBERS_SCHEMA):
        flash_message(SETTINGS_CHANGED)
        return redirect(url_for("members.import"), 307)  # 307 repeats the POST with the new settings.
    imported = db.run(
        members.import_members,
        current_actor(),
        data=_decode_table(form.table.data),
        shown=form.shown.data,
        choices=read_import_choices(request.form, members.MEMBERS_SCHEMA),
    )
    message = msg_plural(
        "%(n)s member added or updated.",
        "%(n)s members added or updated.",
        len(imported),
    )
    return flash_and_redirect(message, "members.index")


# --- Association ---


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
    allowed = _get_allowed_actions()
    return allowed | {name: allowed[name] and allowed["association"] for name in ("invite", "seats")}
