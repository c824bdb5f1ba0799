"""Test the mail settings without using the queue."""

from __future__ import annotations

from datetime import UTC, datetime

from portal.config import Settings
from portal.core.errors import Conflict
from portal.core.i18n.messages import LazyMessage, msg
from portal.core.ids import new_id
from portal.notifications.content.composition import compose_email
from portal.notifications.delivery import create_mailer
from portal.notifications.dsn import redact_server_text
from portal.notifications.mailer import MailFailure, MailServerError, PermanentMailError, TemporaryMailError
from portal.notifications.models import Message
from portal.notifications.smtp import create_smtp_mailer


def check_mail_server(settings: Settings) -> LazyMessage | None:
    """Connect, start TLS and sign in, without sending anything. Return the problem, or None.

    Also returns None if no mail server is configured.
    """
    if settings.mail == "inbox":
        return None
    try:
        create_smtp_mailer(settings).connect().disconnect()
    except MailServerError as error:
        return _describe_failure(error)
    return None


def send_test_email(settings: Settings, to: str, language: str) -> None:
    """Send a test email immediately. Raises `Conflict` with the cause if it is not accepted."""
    mail = create_mailer(settings)
    message = Message(id=new_id(), recipient=to, language=language, template="test", context={})
    try:
        mail.backend.send(message.id, compose_email(message, datetime.now(UTC), mail))
    except (OSError, PermanentMailError, TemporaryMailError) as error:
        raise Conflict(_describe_failure(error)) from error


def _describe_failure(error: Exception) -> LazyMessage:
    reason = redact_server_text(str(error))
    match error.failure if isinstance(error, MailServerError) else MailFailure.message:
        case MailFailure.placeholder:
            return msg("Emails need a real sender. Set RENSHO_MAIL_FROM to the association’s email address.")
        case MailFailure.blocked:
            return msg("Use a public email server, or set RENSHO_PRIVATE_SERVERS=yes for a local relay.")
        case MailFailure.connection:
            return msg("Could not connect to the email server: %(reason)s", reason=reason)
        case MailFailure.tls:
            return msg("Could not connect securely to the email server: %(reason)s", reason=reason)
        case MailFailure.sign_in:
            return msg("Could not sign in to the email server: %(reason)s", reason=reason)
        case MailFailure.sender:
            return msg("The email server rejected the sender: %(reason)s", reason=reason)
        case MailFailure.message:
            return msg("The email server did not accept the email: %(reason)s", reason=reason)
