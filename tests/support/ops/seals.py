"""Install a seal's certificate."""

from datetime import UTC, datetime

from portal import db
from portal.core.actor import system_actor
from portal.ops.settings import changes, seals
from tests.support.ops.fakes import PASSPHRASE, make_certificate_file

SYSTEM = system_actor(datetime.now(UTC))


def install_seal(installation, name: str):
    checked = seals.check_upload(make_certificate_file(name), PASSPHRASE, installation.settings, SYSTEM.at)
    db.run(changes.save_seal, SYSTEM, settings=installation.settings, seal=checked)
    return checked.sealer
