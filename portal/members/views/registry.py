"""Pages that add, edit and import members."""

from __future__ import annotations

import base64
from collections import Counter
from dataclasses import replace

from flask import redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.errors import (
    Conflict,
    FieldError,
    NotFound,
    RateLimitExceeded,
    StaleDataError,
    StepUpRequiredError,
    ValidationError,
)
from portal.core.i18n.messages import msg, msg_plural
from portal.core.permissions import Permission
from portal.lib.tables.choices import ImportChoices
from portal.lib.tables.report import ImportReport
from portal.members import service as members
from portal.members.forms.registry import (
    ConfirmMemberImportForm,
    MemberForm,
    MemberImportForm,
)
from portal.members.registry.review import Decisions, apply_review, review_import
from portal.members.registry.validation import get_member_row_errors
from portal.members.views.base import bp
from portal.web.access import route
from portal.web.context import current_actor
from portal.web.form_errors import collect_form_errors, to_form_errors
from portal.web.imports import (
    SETTINGS_CHANGED,
    ImportPreview,
    get_chosen_columns,
    has_changed_settings,
    read_import_choices,
    read_previous_choices,
)
from portal.web.responses import flash_and_redirect, flash_message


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
            return flash_and_redirect(msg("Member updated."), "members.show", member_id=member_id)
    page = render_template(
        "members/edit.html", form=form, member=view, problems=problems, duplicate=duplicate
    )
    return page, 422 if request.method == "POST" else 200


# --- Import ---

_PASTED = "text:"
_OPTION_LABELS = {
    "add": msg("Add"),
    "update": msg("Update this member"),
    "out": msg("Leave out"),
    "signs": msg("Signs"),
    "copied": msg("Is copied"),
    "contact": msg("Contact only"),
    "remove": msg("Remove"),
}


@route(bp, "/members/import", Permission.member_import, methods=["GET", "POST"])
def import_() -> ResponseReturnValue:
    """Preview the changes that a members table would make, or read it again with other choices."""
    return _preview_import()


def _preview_import(errors: tuple[FieldError, ...] = ()) -> ResponseReturnValue:
    is_reread = "table" in request.form and not request.files.get("file")
    form = MemberImportForm(formdata=None) if is_reread else MemberImportForm()
    if not is_reread and not form.validate_on_submit():
        return render_template("members/import.html", form=form, review=None), form.status_code
    if is_reread:
        data = _decode_table(request.form["table"])
        form.lines.data = data if isinstance(data, str) else ""
    else:
        data = form.file.data.read() if form.file.data else form.lines.data
    act, schema = current_actor(), members.MEMBERS_SCHEMA
    previous = read_previous_choices(request.form, schema)
    try:
        choices = read_import_choices(request.form, schema)
    except ValidationError as error:
        choices, errors = previous, tuple(error.problems)
    # Decisions name lines, which mean nothing in another sheet.
    decisions = _read_decisions() if choices.columns or choices.file == previous.file else Decisions()
    review = db.read(review_import, act, data=data, choices=choices, decisions=decisions)
    if not review.report.fields and choices != previous:
        # The chosen encoding or sheet is unreadable. Keep the controls on the page, to choose another.
        choices, errors = previous, review.problems
        review = db.read(review_import, act, data=data, choices=choices, decisions=decisions)
    if choices.columns not in (None, previous.columns) and review.companies:
        _save_corrections(data, choices, review.report)
    table = _encode_table(data) if review.report.fields else ""
    outcomes = Counter(company.outcome for company in review.companies)
    persons = [entry for company in review.companies for entry in company.people.entries]
    labels = _OPTION_LABELS | ({"copied": msg("Keeps access")} if review.is_strict else {})
    return render_template(
        "members/import.html",
        form=form,
        review=review,
        decisions=decisions,
        errors=errors,
        preview=ImportPreview(review.report, schema, choices) if table else None,
        carry={"table": table},
        doubtful=[company for company in review.companies if company.notes or company.people.error],
        clear=[company for company in review.companies if not (company.notes or company.people.error)],
        outcomes=outcomes,
        only_adds=outcomes["new"] and not outcomes["changed"],
        can_copy=not review.is_strict
        and (decisions.copy_all or any(one.role.default == "out" and not one.was_removed for one in persons)),
        has_listed_people=any(one.stored for one in persons),
        has_other_signers=any(company.people.has_other_signer for company in review.companies),
        labels={option: label.render(act.language) for option, label in labels.items()},
        fields=MemberForm(formdata=None),
        confirm=ConfirmMemberImportForm(formdata=None, table=table, shown=review.plan_digest).bind_to(
            review.digest
        ),
    ), 422 if errors or (review.problems and not review.companies) else 200


def _save_corrections(data: bytes | str, choices: ImportChoices, report: ImportReport) -> None:
    """Save only corrections: a vague heading that was right here must not outrank a better one later."""
    act = current_actor()
    detected = db.read(
        review_import, act, data=data, choices=replace(choices, columns=None), decisions=Decisions()
    ).report
    corrections = {
        position: key
        for position, (key, default) in enumerate(zip(report.fields, detected.fields, strict=True))
        if key != default
    }
    columns = get_chosen_columns(report, replace(choices, columns=corrections))
    db.run(members.save_import_columns, act, columns=columns)


def _read_decisions() -> Decisions:
    """Read the preview's controls. A default is sent as an empty value, so it can follow other changes."""
    form, current = request.form, set(request.form.getlist("current"))
    statuses = {status: status in current for status in form.getlist("status")}
    removes_accounts = "remove_account" in form if "offers_accounts" in form else None
    return Decisions(
        form.to_dict(), statuses, set(form.getlist("left")), "copy_all" in form, removes_accounts
    )


def _encode_table(data: bytes | str) -> str:
    """Encode a file or pasted text for the hidden field in which the preview page carries it."""
    return (
        _PASTED + _encode_table(data.encode()) if isinstance(data, str) else base64.b64encode(data).decode()
    )


def _decode_table(text: str) -> bytes | str:
    try:
        data = base64.b64decode(text.removeprefix(_PASTED), validate=True)
        return data.decode() if text.startswith(_PASTED) else data
    except ValueError as error:  # Invalid base64 or non-ASCII input.
        raise NotFound from error


@route(bp, "/members/import/confirm", Permission.member_import, methods=["POST"])
def confirm() -> ResponseReturnValue:
    """Apply the preview's decisions. A request without them imports all rows or none."""
    form = ConfirmMemberImportForm()
    if not form.validate_on_submit():
        return redirect(url_for("members.import"), 303)
    if has_changed_settings(request.form, members.MEMBERS_SCHEMA):
        flash_message(SETTINGS_CHANGED)
        return redirect(url_for("members.import"), 307)  # 307 repeats the POST with the new settings.
    act, data = current_actor(), _decode_table(form.table.data)
    choices = read_import_choices(request.form, members.MEMBERS_SCHEMA)
    if shown := request.form.get("reviewed"):
        try:
            if not form.needs_enrolment or "ends_roles" in request.form:
                act = form.bind_to(shown).verify_step_up()
        except (ValidationError, RateLimitExceeded) as error:
            return _preview_import(to_form_errors(error))
        try:
            count = db.run(
                apply_review, act, data=data, choices=choices, decisions=_read_decisions(), shown=shown
            )
        except StepUpRequiredError as error:
            return _preview_import(to_form_errors(error))
        except (StaleDataError, ValidationError):
            flash_message(
                msg("Nothing has been imported yet. Check the updated preview, then confirm again.")
            )
            return _preview_import()
    else:
        count = len(db.run(members.import_members, act, data=data, shown=form.shown.data, choices=choices))
    message = msg_plural(
        "%(n)s member added or updated.",
        "%(n)s members added or updated.",
        count,
    )
    return flash_and_redirect(message, "members.index")
