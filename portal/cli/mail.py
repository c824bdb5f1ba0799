"""``rensho bounces``: process returned mail."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import BinaryIO

import click

from portal.cli.base import exit_with_error, group, print_message, require_database
from portal.core.actor import system_actor
from portal.core.errors import PortalError
from portal.core.i18n.messages import msg


@group.command("bounces")
@click.argument("file", type=click.File("rb"))
def bounces(file: BinaryIO) -> None:
    """Record bounced emails.

    FILE is a bounce report or an mbox; use - for standard input. It is safe to process a file twice.
    """
    from portal.notifications.bounces import process_bounces
    from portal.notifications.dsn import MAX_MAILBOX_BYTES

    require_database()
    try:
        counts = process_bounces(system_actor(datetime.now(UTC)), file.read(MAX_MAILBOX_BYTES + 1))
    except PortalError as error:
        exit_with_error(error)
    print_message(
        msg(
            "Bounce reports: %(reports)s (newly recorded: %(marked)s, already recorded: %(known)s, "
            "unmatched: %(unknown)s).",
            **vars(counts),
        )
    )
