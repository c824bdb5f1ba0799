"""Back up an installation, and recover from the backup."""

from pathlib import Path

from portal.letters.installation import Installation
from portal.ops.backup import create
from portal.ops.backup import recovery as backup_recovery
from tests.support.actors import system_now
from tests.support.databases import stamp_revision

PASSPHRASE = "three words and some more"


def back_up(database, installation: Installation, path: Path) -> Path:
    stamp_revision(database)
    create.create_backup(path, system_now(), installation=installation, passphrase=PASSPHRASE)
    return path


def recover(path: Path, installation: Installation, actor=None, **arguments):
    return backup_recovery.recover_from_backup(
        path, actor or system_now(), installation=installation, passphrase=PASSPHRASE, **arguments
    )
