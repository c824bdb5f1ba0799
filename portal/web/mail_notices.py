"""Keep confirmations truthful while the installation has no mail server."""

from __future__ import annotations

from portal.core.i18n.messages import LazyMessage, msg
from portal.web.hooks import get_hooks
from portal.web.installation import current_settings


def describe_sending(confirmation: LazyMessage) -> LazyMessage:
    """Return the *confirmation* that something was emailed or, without a mail server, where it went."""
    settings = current_settings()
    if settings.mail != "inbox" or (settings.accepts_stored_mail and get_hooks().has_stored_mail_server()):
        return confirmation
    if settings.lacks_mail_server:
        return msg("Saved. Emails will stay queued until an email server is set up.")
    return msg("Emails go only to the test inbox. %(confirmation)s", confirmation=confirmation)
