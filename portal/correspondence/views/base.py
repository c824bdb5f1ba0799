"""The correspondence blueprint, and the state labels, dates and attachments that its pages share."""

from datetime import UTC, date, datetime
from zoneinfo import ZoneInfo

from flask import Blueprint, Response, redirect, url_for
from flask.typing import ResponseReturnValue
from werkzeug.datastructures import FileStorage

from portal import db
from portal.campaigns.sharing import is_hidden
from portal.core.errors import NotFound
from portal.core.i18n.messages import msg
from portal.correspondence.dto import Attachment, DeliveryView
from portal.correspondence.labels import DELIVERY_LABELS
from portal.correspondence.models import DeliveryState, InquiryState
from portal.letters.register.queries import get_issue_row
from portal.members.views.association import get_default_time_zone
from portal.web.installation import current_files
from portal.web.jinja.filters import get_user_timezone
from portal.web.parameters import get_upload_name
from portal.web.responses import make_download_response

bp = Blueprint("correspondence", __name__)

STATE_TONES = {
    DeliveryState.prepared: "plain",
    DeliveryState.queued: "wait",
    DeliveryState.test_inbox: "plain",
    DeliveryState.dispatched: "good",
    DeliveryState.confirmed: "good",
    DeliveryState.failed: "bad",
    InquiryState.open: "wait",
    InquiryState.forwarded: "info",
    InquiryState.answered: "good",
}
STATE_LABELS = {
    **DELIVERY_LABELS,
    InquiryState.open: msg("Open"),
    InquiryState.forwarded: msg("Forwarded"),
    InquiryState.answered: msg("Answered"),
}


def get_association_date() -> date:
    """Return the current date in the association's time zone."""
    return datetime.now(ZoneInfo(get_default_time_zone())).date()


def form_time_to_utc(local: datetime | None) -> datetime:
    """Convert a time entered in the user's time zone to UTC."""
    assert local is not None  # Guaranteed by InputRequired.
    return local.replace(tzinfo=get_user_timezone()).astimezone(UTC)


def store_upload(upload: FileStorage | None) -> Attachment | None:
    """Store an upload before the row that refers to it is written. Return None if there is no file."""
    if upload is None or not upload.filename:
        return None
    return Attachment(get_upload_name(upload) or "file", current_files().put(upload.stream.read()))


def ask_if_hidden(entry: DeliveryView, otherwise: ResponseReturnValue) -> ResponseReturnValue:
    """Redirect to the question if a delivery that was just saved is hidden from members."""
    campaign_id = db.fetch(lambda session: get_issue_row(session, entry.issue_id).campaign_id)
    if db.fetch(is_hidden, campaign_id, entry.id):
        return redirect(url_for(".texts", campaign_id=campaign_id, entry=entry.id), 303)
    return otherwise


def send_attachment(attachment: Attachment | None) -> Response:
    if attachment is None:
        raise NotFound
    # Force a download, so that untrusted content never runs in the portal's origin.
    return make_download_response(
        current_files().get(attachment.digest), attachment.name, "application/octet-stream"
    )
