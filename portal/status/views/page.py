"""The Status page of a letter, at every stage.

The page's number of SQL statements does not depend on the number of companies.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, replace
from functools import cached_property
from typing import Any

from flask import redirect, render_template, request, url_for
from flask.typing import ResponseReturnValue

from portal import db
from portal.core.actor import Actor
from portal.core.errors import FieldError
from portal.core.permissions import Permission
from portal.correspondence.views.base import get_association_date
from portal.letters.current_copy import find_copy
from portal.letters.views.letters import IssueForm
from portal.signoffs import service as signoffs
from portal.signoffs.dto import SignoffView
from portal.signoffs.offline.late_timing import is_late
from portal.signoffs.offline.queries import list_unconfirmed_answers
from portal.signoffs.preconditions import get_removal_error
from portal.signoffs.rounds.frame import list_issuer_ids
from portal.signoffs.rounds.queries import get_roll
from portal.signoffs.signed_works.confirmation import awaits_titles
from portal.signoffs.views.base import get_section_headings, get_template_context
from portal.signoffs.views.countersign import OfficerAction, build_officer_action, deferrals_of
from portal.status import filters, progress
from portal.status.company_table import CompanyRow, list_late_rounds, load_rows
from portal.status.page import StatusPage, get_round_status_page, get_status_page
from portal.status.progress import CampaignStatus
from portal.status.views.base import bp
from portal.status.views.sign_on import load_sign_on_section
from portal.web.access import route
from portal.web.components.table_view import TableListing, get_table_listing
from portal.web.context import current_actor, is_polling_request
from portal.web.installation import current_installation
from portal.web.jinja.environment import build_url

_MAX_ROWS_WITHOUT_SEARCH = 25


@dataclass(frozen=True)
class _CompanyTable:
    """What the ``company_table`` macro renders. ``is_open`` means that its round accepts answers."""

    act: Actor
    status: CampaignStatus
    listing: TableListing
    rows: tuple[CompanyRow, ...]
    is_open: bool
    export_url: str
    withdrawing_ids: Collection[str]
    """The companies whose recorded withdrawal awaits a colleague."""

    @property
    def has_search(self) -> bool:
        return self.listing.found > _MAX_ROWS_WITHOUT_SEARCH or self.listing.wanted.filtered

    @cached_property
    def may_send_links(self) -> bool:
        return self.act.may(Permission.round_remind) and bool(self.status.round or self.status.circulation)

    @cached_property
    def has_actions(self) -> bool:
        return self.may_send_links or any(row.signoff or row.contact.at for row in self.rows)

    @cached_property
    def issuer_ids(self) -> Collection[str]:
        return list_issuer_ids(self.status.round.frame) if self.status.round else self.status.campaign.issuers

    @cached_property
    def return_url(self) -> str | None:
        """Where "Change signer" returns to, or None for its default: an open round's unfiltered page."""
        url = self.listing.current_url
        return None if self.is_open and "?" not in url else url

    @property
    def shows_sent_email(self) -> bool:
        return any(signer.email_state == "sent" for row in self.rows for signer in row.contact.signers[:1])

    @property
    def can_check_bounces(self) -> bool:
        """False with Microsoft Graph, whose mailbox the portal does not read."""
        return not current_installation().current().settings.uses_graph

    @cached_property
    def unconfirmed_ids(self) -> set[str]:
        """The companies whose recorded answer, to the letter or a supplement, awaits a colleague."""
        rounds = {
            view.id: view for view in (self.status.round, *(row.late_round for row in self.rows)) if view
        }
        return {
            answer.member_id
            for view in rounds.values()
            for answer in db.read(list_unconfirmed_answers, self.act, round_=view)
        }

    def is_deferred(self, row: CompanyRow) -> bool:
        """Return True if the company's signature was left for the next supplement."""
        view, member_id = row.late_round or self.status.round, row.line.member_id
        deferrals = deferrals_of(view) if view else {}
        # The letter's row falls back to the round that a signature was carried from only if its copy no
        # longer counts.
        return member_id in deferrals and not (row.late_round and deferrals[member_id])

    def build_action_urls(self, row: CompanyRow) -> dict[str, str | None]:
        """Return the URL of each of a row's actions, or None if it does not apply."""
        urls: dict[str, str | None] = dict.fromkeys(
            ("receipt", "send", "change", "record", "withdraw", "void")
        )
        if row.signoff and self.act.may_read_private(row.signoff.member_id):
            urls["receipt"] = build_url("signoffs.receipt", signoff_id=row.signoff.id)
        if self.may_send_links and self.status.letter:
            letter_id = row.late_round.letter_id if row.late_round else self.status.letter.id
            ids: dict[str, Any] = {"letter_id": letter_id, "member_id": row.line.member_id}
            if self.can_send_link(row):
                urls["send"] = build_url("signoffs.send_link", **ids)
            has_link = any(signer.has_link for signer in row.contact.signers[:1])
            if row.line.on_roll or (has_link and not self.status.round):
                urls["change"] = build_url("signoffs.request_signer", **ids, back=self.return_url)
            urls["record"] = self._build_record_url(row)
        if approval := self._find_removable_approval(row):
            round_id, member_id = approval.round_id, approval.member_id
            if self.act.may(Permission.answer_record) and member_id not in self.withdrawing_ids:
                urls["withdraw"] = build_url(
                    "signoffs.record_withdrawal", round_id=round_id, member_id=member_id
                )
            if self.act.may(Permission.approval_void):
                urls["void"] = build_url("signoffs.void", round_id=round_id, signoff_id=approval.id)
        return urls

    def _find_removable_approval(self, row: CompanyRow) -> SignoffView | None:
        """Return the company's signature, even one for an earlier text, until its letter is numbered."""
        view, answer = row.late_round or self.status.round, row.latest
        is_signed = view and answer and answer.approves and answer.round_id == view.id
        return answer if view and is_signed and get_removal_error(view) is None else None

    def _build_record_url(self, row: CompanyRow) -> str | None:
        member_id = row.line.member_id
        if not (self.status.round and self.act.may(Permission.answer_record)):
            return None
        if member_id not in self.unconfirmed_ids and self.can_record_answer(row):
            view = row.late_round or self.status.round
            url = build_url("signoffs.record", round_id=view.id, member_id=member_id)
            return build_url("signoffs.extend", round_id=view.id, next=url) if view.can_reopen else url
        if self.can_record_late(row):
            return build_url("sending.record_late", round_id=self.status.round.id, member_id=member_id)
        return None

    def is_reminder(self, row: CompanyRow) -> bool:
        return self.is_open and row.line.owes_answer and not row.contact.obstacle

    def can_send_link(self, row: CompanyRow) -> bool:
        if row.contact.obstacle:
            return row.contact.obstacle.needs_link
        if row.has_left and (row.line.is_missing or not row.line.on_roll):
            return False
        return bool(row.contact.signers) and (row.contact.signers[0].has_link or self.is_reminder(row))

    def can_record_answer(self, row: CompanyRow) -> bool:
        late = row.late_round
        is_open = (late.state == "open" and not late.is_paused) if late else self.is_open
        can_reopen = self.status.round is not None and self.status.round.can_reopen
        is_due = (row.line.is_missing and (is_open or can_reopen)) or (is_open and self.awaits_titles(row))
        view = late or self.status.round
        is_locked = row.has_own_answer and view is not None and not view.is_standard
        return is_due and not (row.has_left or is_locked)

    def awaits_titles(self, row: CompanyRow) -> bool:
        view = row.late_round or self.status.round
        return view is not None and self.status.campaign.collects_works and awaits_titles(view, row.signoff)

    def can_record_late(self, row: CompanyRow) -> bool:
        """Return True if the company was asked to sign the issued letter, and can still join it."""
        issue, round_, late = self.status.issue, self.status.round, row.late_round
        if not (issue and issue.is_in_force and not issue.supplements and round_ and is_late(round_)):
            return False
        has_signed = row.signoff is not None and row.signoff.approves
        if has_signed or row.has_left or (late and not late.frozen_at):
            return False
        return row.line.member_id in self._roll_ids if late else row.line.on_roll

    @cached_property
    def _roll_ids(self) -> set[str]:
        assert self.status.round is not None
        return {line.member_id for line in db.fetch(get_roll, self.status.round.id)}


@route(bp, "/campaigns/<campaign_id>/status", Permission.board_read)
def index(campaign_id: str) -> ResponseReturnValue:
    """Show the status of the campaign's letter, or redirect to the round that it is in."""
    act = current_actor()
    campaign_status = db.read(progress.get_campaign_status, act, campaign_id, with_asked=False)
    if campaign_status.round is not None and campaign_status.circulation is None:
        return _redirect_with_query(url_for("status.show", round_id=campaign_status.round.id))
    return _render(act, db.read(get_status_page, act, campaign_status, get_association_date()))


@route(bp, "/rounds/<round_id>", Permission.round_read)
def show(round_id: str) -> ResponseReturnValue:
    """Show a round's progress to staff. Members are redirected to the sign-off page."""
    act = current_actor()
    if not act.is_staff:
        db.read(signoffs.get_round, act, round_id=round_id)  # 404 unless the member is on the roll.
        return redirect(url_for("signoffs.sign", round_id=round_id), 303)
    return render_round_page(act, round_id, ())


def render_round_page(
    act: Actor, round_id: str, problems: tuple[FieldError, ...], *, action: OfficerAction | None = None
) -> ResponseReturnValue:
    """Render Status for a round, with any errors and the officer's forms from a failed action."""
    return render_round_status(act, round_id, problems, action), 409 if problems else 200


def _redirect_with_query(path: str) -> ResponseReturnValue:
    """Redirect to *path* with the request's query string, which holds the table's filters."""
    return redirect(path + request.full_path.removeprefix(request.path).rstrip("?"), 303)


def render_round_status(
    act: Actor, round_id: str, problems: tuple[FieldError, ...], action: OfficerAction | None
) -> str:
    """Render Status for a round. *problems* and *action* hold the errors and forms of a failed POST."""
    today, with_details = get_association_date(), "details" in request.args
    page = db.read(get_round_status_page, act, round_id, today, with_details=with_details)
    return _render(act, page, problems, action)


def _render(
    act: Actor, page: StatusPage, problems: tuple[FieldError, ...] = (), action: OfficerAction | None = None
) -> str:
    round_ = page.status.round if page.signing else None
    pending = page.signing.approvals.pending_withdrawals if page.signing else ()
    shows_sign_on = not page.is_outdated and not is_polling_request()
    return render_template(
        "status/index.html",
        **get_template_context(),
        page=page,
        table=_load_company_table(
            act, replace(page.status, round=round_), {entry.member_id for entry in pending}
        ),
        sign_on=load_sign_on_section(act, round_) if round_ and shows_sign_on else None,
        offers_sign_on_link=round_ and round_.leads_to_letter and shows_sign_on,
        action=action or (build_officer_action(act, round_) if round_ else None),
        issue_form=IssueForm(formdata=None).bind_to(round_.letter_id)
        if round_
        and round_.countersigning
        and round_.countersigning.state == "complete"
        and not page.status.issue
        else None,
        headings=get_section_headings(act, round_.revision_id)
        if round_ and page.signing and page.signing.reservations
        else {},
        current_copy=db.read(find_copy, act, issue_id=page.status.issue.id) if page.status.issue else None,
        has_additions=any(view.frozen_at for view in db.fetch(list_late_rounds, page.status)),
        problems=problems,
        is_polled=is_polling_request(),
    )


def _load_company_table(
    act: Actor, overview: progress.CampaignStatus, withdrawing_ids: Collection[str]
) -> _CompanyTable:
    """Return the page of the table that the request's query parameters select."""
    letter, round_ = overview.letter, overview.round
    listing = get_table_listing(filters.build_table_spec(overview))
    if round_:  # The request may be a failed POST, whose URL the table's links cannot use.
        listing = replace(listing, endpoint="status.show", url_values={"round_id": round_.id})
    listing, rows = db.read(load_rows, act, overview, replace(listing, anchor="companies"))
    arguments: dict[str, Any] = {
        "letter": letter and letter.id,
        "round": round_ and round_.id,
        "sort": listing.wanted.sort,
        **dict(listing.filters),
    }
    export_url = url_for("status.export", campaign_id=overview.campaign.id, **arguments)
    # The last activity has no column, but a URL can still sort by it.
    columns = tuple(column for column in listing.spec.columns if column.name != "last")
    listing = replace(listing, spec=replace(listing.spec, columns=columns))
    is_open = bool(round_ and round_.accepts_answers(act.at))
    return _CompanyTable(act, overview, listing, rows, is_open, export_url, withdrawing_ids)
