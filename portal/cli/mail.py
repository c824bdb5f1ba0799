"""``rensho bounces``: process returned mail."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import BinaryIO

import click

from portal.cli.base import exit_with_error, group, print_message, require_database
from portal.core.actor import system_act
from portal.core.errors import Refused
from portal.core.i18n.messages import say


@group.command("bounces")
@click.argument("file", type=click.File("rb"))
def bounces(file: BinaryIO) -> None:
    """Mark the messages that bounced.

    FILE is a returned message or an mbox; use - for standard input. It is safe to process a file twice.
    """
    from portal.notifications.bounces import take_bounces
    from portal.notifications.dsn import MAX_BYTES

    require_database()
    try:
        counts = take_bounces(system_act(datetime.now(UTC)), file.read(MAX_BYTES + 1))
    except Refused as error:
        exit_with_error(error)
    print_message(
        say(
            "Reports of failure: %(reports)s; marked now: %(marked)s, before: %(known)s, "
            "of no message of this portal: %(unknown)s.",
            **vars(counts),
        )
    )
