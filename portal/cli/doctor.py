"""``rensho doctor``: check the health of an installation."""

from __future__ import annotations

import shutil
import sys
from collections.abc import Iterator
from datetime import UTC, datetime

import click

from portal.cli.base import (
    get_terminal_language,
    group,
    load_installation,
    print_message,
    print_storage_locations,
    require_database,
)
from portal.core.actor import Actor, system_actor
from portal.core.extras import READINGS
from portal.core.i18n.messages import LazyMessage, msg


@group.command("doctor")
def doctor() -> None:
    """Check the database, log, files, keys and clock.

    Runs the checks of /readyz, then reads the whole log and every file. The exit status is 0 only if all
    checks pass.
    """
    print_storage_locations()
    require_database()
    language, act = get_terminal_language(), system_actor(datetime.now(UTC))
    # Two checks detect a log that is behind its last checkpoint; report it once.
    results: dict[str, bool] = {}
    for is_ok, message in _run_checks(act):
        line = f"{'ok ' if is_ok else 'BAD'} {message.render(language)}"
        if line not in results:
            click.echo(line)
        results[line] = is_ok
    for warning in _find_warnings(act):
        print_message(msg("Warning: %(message)s", message=warning))
    missing = [name for name in ("pdftotext", "pdfsig", "qpdf") if shutil.which(name) is None]
    if missing:
        print_message(msg("    (optional tools not installed: %(programs)s)", programs=", ".join(missing)))
    sys.exit(0 if all(results.values()) else 1)


def _run_checks(act: Actor) -> Iterator[tuple[bool, LazyMessage]]:
    """Yield ``(is_ok, message)`` as each check finishes; reading all files may take hours."""
    from portal import db
    from portal.letters.verification import service as verification
    from portal.ops.backup import file_refs
    from portal.ops.monitoring import health

    installation = load_installation()
    yield from (
        (finding.good, finding.sentence) for finding in health.run_health_checks(installation, act.at)
    )
    yield from db.read(verification.check_installation_health, act, house=installation)
    yield from file_refs.verify_stored_files(
        db.read(lambda session, _act: file_refs.list_required_digests(session), act), installation.files
    )


def _find_warnings(act: Actor) -> Iterator[LazyMessage]:
    """Yield warnings for the operator. They do not change the exit status."""
    from portal.rehearsal.demo import check_demo_accounts

    if warning := check_demo_accounts(act):
        yield warning
    if not READINGS.is_installed():
        yield READINGS.install_hint
