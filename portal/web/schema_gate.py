"""Respond with 503 and the command to run while the database has pending migrations."""

from contextlib import suppress
from functools import cache

from flask import Flask, request
from sqlalchemy.exc import SQLAlchemyError

from portal import db
from portal.core.i18n.messages import msg
from portal.core.paths import format_command
from portal.web import access, responses


class SchemaCheck:
    """Checks for pending migrations until there are none. After that it runs no query, so it cannot hang."""

    _was_behind = True

    def is_behind(self) -> bool:
        """Return True if the database responds and has pending migrations."""
        with suppress(SQLAlchemyError):
            self._was_behind = self._was_behind and db.is_schema_behind(db.get_database())
            return self._was_behind
        return False


def hold_requests_until_migrated(app: Flask) -> None:
    """Make the pages of *app* return 503 until the database is migrated, and log the remedy once."""
    schema, log_once = SchemaCheck(), cache(responses.log.error)
    message = msg(
        "The database needs to be set up or upgraded. Stop this server and run “%(command)s”.",
        command=format_command("up"),
    )

    def hold_request() -> tuple[str, int] | None:
        if request.endpoint in {*access.PROBE_ENDPOINTS, "assets.file"} or not schema.is_behind():
            return None
        log_once(str(message))
        return responses.render_fallback_page(msg("Rensho is not ready"), message), 503

    if schema.is_behind():
        app.before_request_funcs[None].insert(0, hold_request)  # The other checks query the database.
