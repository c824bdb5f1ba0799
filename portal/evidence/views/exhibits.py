"""Pages to list, add, offer, edit, remove and download exhibits, and to prepare takedown notices."""

import io
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, Final

from flask import Blueprint, render_template, request, send_file, url_for
from flask.typing import ResponseReturnValue
from flask_babel import gettext as _
from sqlalchemy.orm import Session
from wtforms import TextAreaField
from wtforms.validators import Length, Optional

from portal import db
from portal.campaigns import service as campaigns
from portal.campaigns.views import is_hidden_from_members
from portal.core.actor import Actor
from portal.core.errors import Conflict, FieldError, NotFound, StaleDataError, ValidationError
from portal.core.i18n.messages import LazyMessage, get_localized_text, msg, msg_plural
from portal.core.permissions import Permission
from portal.evidence import offers, service, takedown_formats, takedowns
from portal.evidence.forms import (
    AcceptOfferForm,
    BulkExhibitForm,
    ExhibitDescriptionForm,
    ExhibitForm,
    build_offer_form,
)
from portal.evidence.service import ExpectedExhibit
from portal.lib.pdf.uploads.service import clean_pdf
from portal.lib.storage.store import FileStore
from portal.members.registry.service import member_names
from portal.web.access import route
from portal.web.context import current_actor, current_language
from portal.web.extensions import Extension
from portal.web.forms import Form
from portal.web.installation import current_files
from portal.web.responses import flash_and_redirect, make_download_response

has_issued_letter_hook = Extension[Callable[[str], bool]]("rensho-has-issued-letter")
"""Returns whether the campaign with this ID has a sealed letter."""

sent_exhibits_hook: Final = Extension[Callable[[str], set[int] | None]]("rensho-sent-exhibits")
"""Return the numbers of a campaign's exhibits that were sent for signature, or None if no letter was."""
narrowed_exhibits_hook: Final = Extension[Callable[[str], dict[int, str]]]("rensho-narrowed-exhibits")
"""Return, for staff, a letter whose public edition has each exhibit that is no longer public."""
missing_exhibits_hook: Final = Extension[Callable[[Session, Actor, str], Sequence[ExpectedExhibit]]](
    "rensho-list-missing-exhibits"
)

bp = Blueprint("evidence", __name__)


BLANK_ROWS: Final = 4
"""Number of blank rows shown when no brief describes any exhibits."""


def get_exhibit_store() -> FileStore:
    """Return the store that holds the exhibits' files."""
    return current_files()


def _build_notice_form(suggested: Sequence[takedowns.ExhibitSuggestion]) -> Form:
    """Build a form with a field per exhibit, named by its ID, for the works that it shows."""

    class NoticeForm(Form):
        pass

    for suggestion in suggested:
        label = _("Exhibit %(number)s", number=suggestion.exhibit.number)
        field = TextAreaField(
            f"{label}: {get_localized_text(suggestion.exhibit.title, current_language())}",
            default="\n".join(suggestion.titles),
            validators=[Optional(), Length(max=10_000)],
            description=suggestion.exhibit.url or "",
        )
        setattr(NoticeForm, suggestion.exhibit.id, field)
    return NoticeForm()


@route(bp, "/campaigns/<campaign_id>/exhibits", Permission.exhibit_read)
def index(campaign_id: str) -> ResponseReturnValue:
    """List the campaign's exhibits."""
    actor = current_actor()
    exhibits = db.read(service.list_exhibits, actor, campaign_id=campaign_id)
    campaign = db.read(campaigns.get_campaign, actor, campaign_id)
    offered = db.read(offers.list_offers, actor, campaign_id=campaign_id)
    has_restricted = any(exhibit.addressee_only for exhibit in exhibits)
    return render_template(
        "evidence/index.html",
        campaign=campaign,
        exhibits=exhibits,
        offers=offered,
        hidden_ids={
            exhibit.id for exhibit in exhibits if is_hidden_from_members(campaign_id, _list_texts(exhibit))
        },
        still_public=narrowed_exhibits_hook()(campaign_id) if has_restricted else {},
        sent=sent_exhibits_hook()(campaign_id) if exhibits else None,
    )


@route(bp, "/campaigns/<campaign_id>/exhibits/new", Permission.exhibit_add, methods=("GET", "POST"))
def new(campaign_id: str) -> ResponseReturnValue:
    """Add an exhibit. With ``email``, a letter's ID, return to Write again for that letter."""
    actor = current_actor()
    campaign = db.read(campaigns.get_campaign, actor, campaign_id)
    issue_id = request.args.get("email")
    form = ExhibitForm(addressee_only=bool(issue_id))
    email = {"issue_id": issue_id, "again": 1, "edition": request.args.get("edition")}
    endpoint = "correspondence.send" if issue_id else "evidence.index"
    back: dict[str, Any] = email if issue_id else {"campaign_id": campaign_id}
    if form.validate_on_submit():
        if "preview" in request.form:
            return _send_cleaned(form)
        if form.chosen_version == "neither":
            return flash_and_redirect(_added_message([]), endpoint, **back)
        with form.catch_errors(ValidationError, inline=False):
            exhibit = db.run(
                service.add_exhibit,
                actor,
                campaign_id=campaign_id,
                files=get_exhibit_store(),
                is_for_email=bool(issue_id),
                **form.read_exhibit(),
            )
            message = msg("Exhibit %(n)s added.", n=exhibit.number)
            return flash_and_redirect(message, endpoint, **back, added=exhibit.number if issue_id else None)
    page = render_template(
        "evidence/new.html",
        campaign=campaign,
        form=form,
        problems=form.problems,
        back=url_for(endpoint, **back),
        is_for_email=bool(issue_id),
    )
    return page, form.status_code


def _send_cleaned(form: ExhibitForm) -> ResponseReturnValue:
    """Send the form's file as it would be after cleaning, so that staff can check it before they choose."""
    return make_download_response(clean_pdf(form.upload).data, "cleaned.pdf", "application/pdf")


@route(bp, "/exhibits/<exhibit_id>/edit", Permission.exhibit_add, methods=("GET", "POST"))
def edit(exhibit_id: str) -> ResponseReturnValue:
    """Edit an exhibit's description, or limit it to the addressee."""
    actor = current_actor()
    exhibit = db.read(service.get_exhibit, actor, exhibit_id=exhibit_id)
    form = ExhibitDescriptionForm.for_exhibit(exhibit)
    if form.validate_on_submit():
        with form.catch_errors(ValidationError, StaleDataError, inline=False):
            db.run(service.edit_exhibit, actor, exhibit_id=exhibit_id, **form.get_changes(exhibit))
            message = msg(
                "Exhibit %(n)s saved. Letters already sent for signature still use the earlier version of "
                "the exhibit.",
                n=exhibit.number,
            )
            return flash_and_redirect(message, "evidence.index", campaign_id=exhibit.campaign_id)
    page = render_template("evidence/edit.html", exhibit=exhibit, form=form, problems=form.problems)
    return page, form.status_code


@route(bp, "/exhibits/<exhibit_id>/remove", Permission.exhibit_add, methods=("POST",))
def remove(exhibit_id: str) -> ResponseReturnValue:
    """Remove an exhibit."""
    exhibit = db.run(service.remove_exhibit, current_actor(), exhibit_id=exhibit_id)
    message = msg(
        "Exhibit %(n)s removed. Members can no longer open its file, but letters already sent for signature "
        "still list it.",
        n=exhibit.number,
    )
    return flash_and_redirect(message, "evidence.index", campaign_id=exhibit.campaign_id)


@route(bp, "/exhibits/<exhibit_id>/file", Permission.exhibit_read)
def file(exhibit_id: str) -> ResponseReturnValue:
    """Send an exhibit's file, always as an attachment because its content is untrusted."""
    exhibit = db.read(service.get_exhibit, current_actor(), exhibit_id=exhibit_id)
    return _send_original(exhibit.sha256, exhibit.file_name)


def _send_original(digest: str, name: str) -> ResponseReturnValue:
    data = io.BytesIO(get_exhibit_store().get(digest))
    return send_file(
        data,
        mimetype="application/octet-stream",
        as_attachment=True,
        download_name=name or "exhibit",
        max_age=0,
    )


@route(
    bp,
    "/campaigns/<campaign_id>/exhibits/notice/<member_id>/<submission_id>",
    Permission.exhibit_read,
    methods=("GET", "POST"),
)
def notice(campaign_id: str, member_id: str, submission_id: str) -> ResponseReturnValue:
    """Prepare and download a takedown notice from exhibits and the works of a submission."""
    actor = current_actor()
    scope = {"campaign_id": campaign_id, "member_id": member_id, "submission_id": submission_id}
    suggested = db.read(takedowns.suggest_exhibits, actor, **scope)
    form = _build_notice_form(suggested)
    if form.validate_on_submit():
        fields = [form[suggestion.exhibit.id] for suggestion in suggested]
        # Ignore prefilled values for exhibits that were not on the submitted page.
        named = {field.name: field.data or "" for field in fields if field.raw_data}
        with form.catch_errors(ValidationError, inline=False):
            file = db.read(
                takedowns.build_takedown_notice,
                actor,
                **scope,
                named=named,
                form=request.form.get("do", ""),
            )
            return make_download_response(file.data, file.name, file.mimetype)
    names = db.fetch(member_names, [member_id])[member_id]
    page = render_template(
        "evidence/notice.html",
        campaign=db.read(campaigns.get_campaign, actor, campaign_id),
        form=form,
        suggested=suggested,
        problems=form.problems,
        names=names,
        sender_fields=takedown_formats.SENDER_FIELDS,
        **scope,
    )
    return page, form.status_code


# --- Evidence that members offer ---


@route(bp, "/campaigns/<campaign_id>/exhibits/offer", Permission.exhibit_offer, methods=("GET", "POST"))
def offer(campaign_id: str) -> ResponseReturnValue:
    """Take a company's evidence, and list what it has offered."""
    actor = current_actor()
    titles = db.read(offers.list_own_titles, actor, campaign_id=campaign_id)
    form = build_offer_form(titles)
    if form.validate_on_submit():
        with form.catch_errors(ValidationError, Conflict):
            db.run(
                offers.offer_evidence,
                actor,
                campaign_id=campaign_id,
                files=get_exhibit_store(),
                **form.values,
            )
            return flash_and_redirect(
                msg("Your evidence has been sent to staff."), "evidence.offer", campaign_id=campaign_id
            )
    page = render_template(
        "evidence/offer.html",
        campaign=db.read(campaigns.get_campaign, actor, campaign_id),
        offers=db.read(offers.list_offers, actor, campaign_id=campaign_id),
        may_offer=db.read(offers.may_offer, actor, campaign_id=campaign_id),
        titles=titles,
        form=form,
        is_issued=has_issued_letter_hook()(campaign_id),
    )
    return page, form.status_code


@route(bp, "/exhibit-offers/<offer_id>", Permission.exhibit_add, methods=("GET", "POST"))
def review(offer_id: str) -> ResponseReturnValue:
    """Describe an offer and accept it as an exhibit."""
    actor = current_actor()
    offered = db.read(offers.get_offer, actor, offer_id=offer_id)
    form = AcceptOfferForm(data=offered.texts)
    if form.validate_on_submit():
        with form.catch_errors(ValidationError, Conflict):
            number = db.run(
                offers.accept_offer,
                actor,
                offer_id=offer_id,
                files=get_exhibit_store(),
                still=form.still.data.read() if form.still.data else None,
                pictured=bool(form.pictured.data),
                **form.values,
            )
            return flash_and_redirect(
                msg("Exhibit %(n)s added.", n=number), "evidence.index", campaign_id=offered.campaign_id
            )
    campaign = db.read(campaigns.get_campaign, actor, offered.campaign_id)
    is_image = bool(offered.sha256 and service.scale_for_print(get_exhibit_store().get(offered.sha256)))
    return render_template(
        "evidence/review.html",
        campaign=campaign,
        offer=offered,
        form=form,
        is_image=is_image,
        is_issued=has_issued_letter_hook()(campaign.id),
        is_sent=sent_exhibits_hook()(campaign.id) is not None,
    ), form.status_code


@route(bp, "/exhibit-offers/<offer_id>/decline", Permission.exhibit_add, methods=("POST",))
def decline(offer_id: str) -> ResponseReturnValue:
    """Decline an offer. If a colleague has decided first, show the outcome."""
    offered = db.read(offers.get_offer, current_actor(), offer_id=offer_id)
    try:
        db.run(offers.decline_offer, current_actor(), offer_id=offer_id)
    except Conflict as error:
        return flash_and_redirect(error.message, "evidence.review", offer_id=offer_id)
    return flash_and_redirect(msg("Evidence declined."), "evidence.index", campaign_id=offered.campaign_id)


@route(bp, "/exhibit-offers/<offer_id>/file", Permission.exhibit_add)
def offer_file(offer_id: str) -> ResponseReturnValue:
    """Send an offer's file, unless it was declined."""
    offered = db.read(offers.get_offer, current_actor(), offer_id=offer_id)
    if offered.sha256 is None:
        raise NotFound
    return _send_original(offered.sha256, offered.file_name)


# --- Bulk upload. Exhibits that a letter's brief describes need only their files ---


@dataclass
class BulkExhibitRow:
    """One exhibit on the page: its form, its description in the brief, and any errors."""

    form: BulkExhibitForm
    described: ExpectedExhibit | None = None
    problems: Sequence[FieldError] = ()

    @property
    def has_errors(self) -> bool:
        return bool(self.problems or self.form.errors)

    def add(self, actor: Actor, campaign_id: str) -> int | None:
        """Add the exhibit and return its number, or None if it was not added.

        Each row has its own transaction, so an error in one row does not lose the others.
        """
        if not self.form.validate():
            return None
        expected = self.described
        number, sha256 = (expected.number, expected.sha256) if expected else (None, None)
        try:
            values: dict[str, Any] = self.form.read_exhibit(sha256) | {"number": number}
            return db.run(
                service.add_exhibit, actor, campaign_id=campaign_id, files=get_exhibit_store(), **values
            ).number
        except ValidationError as error:
            self.problems = error.problems
            return None


@route(bp, "/campaigns/<campaign_id>/exhibits/several", Permission.exhibit_add, methods=("GET", "POST"))
def several(campaign_id: str) -> ResponseReturnValue:
    """Add several exhibits at once: those that the letter's brief describes or, if there are none, any."""
    actor, form = current_actor(), Form()
    campaign = db.read(campaigns.get_campaign, actor, campaign_id)
    rows, added = _build_rows(actor, campaign_id), list[int]()
    submitted = form.validate_on_submit()
    if submitted:
        for row in rows:
            if request.form.get("preview") == row.form.file.name:
                return _send_cleaned(row.form)
        declined = [row for row in rows if row.form.chosen_version == "neither"]
        rows = [row for row in rows if row not in declined]
        filled_rows = [
            row for row in rows if row.form.has_file or (row.described is None and row.form.has_input)
        ]
        numbers = {id(row): row.add(actor, campaign_id) for row in filled_rows}
        added = [number for number in numbers.values() if number is not None]
        rows = [row for row in rows if numbers.get(id(row)) is None]
        if (added or declined) and not any(row.described or row.has_errors for row in rows):
            return _redirect_back(campaign_id, _added_message(added))
    page = render_template(
        "evidence/several.html",
        campaign=campaign,
        form=form,
        rows=rows,
        letter_id=request.args.get("letter"),
        added=_added_message(added) if added else None,
        sent=submitted,
        described=any(row.described for row in rows),
    )
    return page, 422 if submitted or form.errors else 200


def _build_rows(actor: Actor, campaign_id: str) -> list[BulkExhibitRow]:
    described = db.read(missing_exhibits_hook(), actor, campaign_id)
    if described:
        return [
            BulkExhibitRow(BulkExhibitForm.from_description(f"exhibit{expected.number}-", expected), expected)
            for expected in described
        ]
    return [
        BulkExhibitRow(BulkExhibitForm.from_description(f"more{position}-", None))
        for position in range(1, BLANK_ROWS + 1)
    ]


def _added_message(added: Sequence[int]) -> LazyMessage:
    message = msg_plural("%(n)s exhibit added.", "%(n)s exhibits added.", len(added))
    return message if added else msg("The file was not added.")


def _redirect_back(campaign_id: str, message: LazyMessage) -> ResponseReturnValue:
    """Redirect to the draft that the user came from, or else to the list of exhibits."""
    letter_id = request.args.get("letter")
    if letter_id:
        return flash_and_redirect(message, "drafting.edit", letter_id=letter_id)
    return flash_and_redirect(message, "evidence.index", campaign_id=campaign_id)


def _list_texts(exhibit: service.ExhibitView) -> list[object]:
    return [
        exhibit.title,
        exhibit.note,
        exhibit.url,
        exhibit.prompt,
        exhibit.product,
        exhibit.file_name,
        exhibit.file_text,
        exhibit.work,
    ]
