"""Pages of messages: the staff's list of what became of each, and the laptop's inbox."""

from __future__ import annotations

import re
from dataclasses import dataclass
from datetime import datetime
from email import policy
from email.message import EmailMessage
from email.parser import BytesParser
from pathlib import Path
from typing import Any

from flask import Blueprint, current_app, render_template, request
from flask.typing import ResponseReturnValue
from markupsafe import Markup, escape

from portal import db
from portal.config import Settings
from portal.core.errors import NotFound
from portal.core.i18n.messages import Sentence, say
from portal.core.permissions import Permission
from portal.jobs import queue
from portal.notifications import failed_jobs, outbox
from portal.notifications.models import MessageState
from portal.web.access import public, route
from portal.web.components import tables
from portal.web.components.table_view import listing
from portal.web.components.tables import Choice, Column, Spec
from portal.web.context import current_act
from portal.web.local_access import is_inbox_available
from portal.web.responses import done

bp = Blueprint("notifications", __name__)

STATE_WORDS: dict[str, tuple[Sentence, str]] = {
    MessageState.queued: (say("queued"), "wait"),
    MessageState.sent: (say("sent"), "good"),
    MessageState.bounced: (say("bounced"), "bad"),
    MessageState.failed: (say("failed"), "bad"),
}
KIND_WORDS: dict[str, Sentence] = {
    "invitation": say("Invitation"),
    "members/authority": say("Authority to sign"),
    "invitation_reminder": say("Reminder of an invitation"),
    "campaigns/invited": say("Asked to take part"),
    "works/returned": say("Works list returned"),
    "works/claimed": say("Titles in two lists"),
    "drafting/answered": say("Comment answered"),
    "drafting/decided": say("Proposed words accepted or declined"),
    "drafting/kept": say("Comment kept to the secretariat"),
    "signoffs/opened": say("Decision asked"),
    "signoffs/extended": say("Deadline extended"),
    "signoffs/reminder": say("Reminder of a vote"),
    "signoffs/prepared": say("Answer prepared"),
    "signoffs/receipt": say("Receipt"),
    "signoffs/reserved": say("Approval with a reservation"),
    "signoffs/heard": say("Recorded answer to be confirmed"),
    "signoffs/heard_returned": say("Recorded answer not confirmed"),
    "signoffs/recorded": say("Answer recorded for the company"),
    "signoffs/withdrawn": say("Withdrawn after the letter has its number"),
    "signoffs/answered": say("Reservation answered"),
    "signoffs/correction": say("Correction proposed"),
    "signoffs/corrected": say("Text corrected"),
    "signoffs/objected": say("Objection to a correction"),
    "signoffs/carried": say("Letter carried"),
    "signoffs/lapsed": say("Vote ended without a quorum"),
    "signoffs/lapsed_staff": say("Vote ended without a quorum (secretariat)"),
    "signoffs/cancelled": say("Vote cancelled"),
    "signoffs/countersign": say("Countersignature asked"),
    "signoffs/complete": say("Countersigned"),
    "signoffs/refused": say("Sent back to drafting"),
    "signoffs/sent_back": say("Letter back in drafting (members)"),
    "signoffs/quorum_lost": say("Quorum lost"),
    "letters/issued": say("Letter issued"),
    "identity/reset": say("Set another password"),
    "identity/no_password": say("Your account has no password"),
    "identity/password_changed": say("Your password was changed"),
    "identity/signed_in": say("A sign-in from a new place"),
    "identity/email_confirm": say("Confirm your new e-mail address"),
    "identity/email_taken": say("This address has an account already"),
    "identity/email_asked": say("Another e-mail address was asked for"),
    "identity/email_changed": say("Your e-mail address was changed"),
    "identity/seat": say("Seat given, changed or ended"),
    "identity/factor": say("Change of how somebody signs in"),
}
JOB_WORDS: dict[str, Sentence] = {
    "api.webhook": say("Calling a webhook"),
    "errands.do": say("Reading or making a large file"),
    "errands.tell": say("Telling somebody that their file is ready"),
    "identity.reset": say("Sending a link for another password"),
    "letters.publish": say("Publishing a letter at the end of its embargo"),
    "works.index": say("Making works searchable"),
    "works.tell_of_claims": say("Telling companies of titles in two lists"),
}
SPEC = Spec(
    columns=(
        Column("to", say("To")),
        Column("message", say("Message")),
        Column("queued", say("Queued"), falls=True),
        Column("state", say("State")),
        Column("sent", say("Sent"), falls=True),
        Column("attempts", say("Attempts"), numeric=True, falls=True),
    ),
    sort="queued",
    choices=(
        Choice("state", say("State"), tuple((key, words) for key, (words, _tone) in STATE_WORDS.items())),
        Choice("kind", say("Message"), tuple(KIND_WORDS.items())),
    ),
    text=say("Search addresses"),
    size=outbox.PAGE,
)

_NEWEST = 200
_ID = re.compile(r"[0-9a-f]{32}")
_LINK = re.compile(r"https?://[^\s<>\"']*[^\s<>\"'.,;:!?)\]}」』。、]")


@route(bp, "/messages", Permission.messages_read)
def index() -> ResponseReturnValue:
    """What became of each message; never its text, which may hold a link that lets somebody in."""
    table = listing(SPEC)
    wanted = table.wanted
    asked: dict[str, Any] = {
        "state": wanted.of("state"), "template": wanted.of("kind"), "text": wanted.text,
        "sort": wanted.sort, "descending": wanted.descending,
    }  # fmt: skip
    found, count = db.read(outbox.messages, current_act(), **asked, page=wanted.page)
    page, pages, _first = tables.cut(count, wanted.page, SPEC.size)
    if page != wanted.page:  # an old link, or a filter that leaves fewer
        found, count = db.read(outbox.messages, current_act(), **asked, page=page)
    return render_template(
        "notifications/index.html", messages=found, kinds=KIND_WORDS, states=STATE_WORDS,
        table=table.of(tables.Slice(found, page, pages, count)),
        given_up=db.read(queue.given_up, current_act()), jobs=JOB_WORDS,
    )  # fmt: skip


@route(bp, "/messages/<outgoing_id>/repeat", Permission.messages_repeat, methods=("POST",))
def repeat(outgoing_id: str) -> ResponseReturnValue:
    """Send a message again that did not arrive."""
    db.run(outbox.repeat, current_act(), message_id=outgoing_id)
    return done(say("The message is sent again."), "notifications.index")


@route(bp, "/messages/jobs/repeat", Permission.messages_repeat, methods=("POST",))
def repeat_jobs() -> ResponseReturnValue:
    """Have the worker begin anew what it has given up."""
    db.run(queue.try_again, current_act())
    return done(say("What was given up is tried again."), "notifications.index")


@route(bp, "/messages/jobs/dismiss", Permission.messages_repeat, methods=("POST",))
def dismiss_jobs() -> ResponseReturnValue:
    """Forget what the worker has given up."""
    db.run(failed_jobs.drop, current_act(), shown=request.form.get("shown", 0, type=int))
    return done(say("What was given up is dropped."), "notifications.index")


# --- the inbox of a laptop ------------------------------------------------------------------------


@dataclass(frozen=True)
class Mail:
    """One message as its reader sees it."""

    id: str
    to: str
    subject: str
    at: datetime | None
    path: Path

    @property
    def text(self) -> str:
        """Its text. The list has none: for 200 messages that took longer than all else of the page."""
        body = BytesParser(policy=policy.default).parsebytes(self.path.read_bytes()).get_body(("plain",))
        return "" if body is None else str(body.get_content())


def for_this_machine() -> Settings:
    """Return the settings if this request may read the inbox; raise `NotFound` otherwise."""
    if not is_inbox_available():
        raise NotFound
    settings: Settings = current_app.extensions["rensho-settings"]
    return settings


def _mail(path: Path) -> Mail:
    message = BytesParser(policy=policy.default).parsebytes(path.read_bytes(), headersonly=True)
    return Mail(path.stem, str(message["To"]), str(message["Subject"]), _sent(message), path)


def _sent(message: EmailMessage) -> datetime | None:
    """The time in the message's head; None where there is none, or none that can be read."""
    at: datetime | None = getattr(message["Date"], "datetime", None)
    return at


def linked(text: str) -> Markup:
    """*text* harmless, with web addresses made clickable and line breaks kept."""
    html, end = Markup(""), 0
    for match in _LINK.finditer(text):
        html += escape(text[end : match.start()])
        html += Markup('<a href="{0}">{0}</a>').format(match.group())
        end = match.end()
    return Markup("<br>\n").join((html + escape(text[end:])).splitlines())


@public(bp, "/inbox")
def inbox() -> ResponseReturnValue:
    """All messages of this installation, newest first."""
    settings = for_this_machine()
    folder = settings.outbox_dir
    paths = sorted(folder.glob("*.eml"), reverse=True)[:_NEWEST] if folder.is_dir() else []
    mails = [_mail(path) for path in paths]
    return render_template("notifications/inbox.html", mails=mails, has_mail_server=settings.mail != "inbox")


@public(bp, "/inbox/<message_id>")
def mail(message_id: str) -> ResponseReturnValue:
    """One message."""
    path = for_this_machine().outbox_dir / f"{message_id}.eml"
    if not _ID.fullmatch(message_id) or not path.is_file():
        raise NotFound
    shown = _mail(path)
    return render_template("notifications/mail.html", mail=shown, text=linked(shown.text))
