"""The installation's keys and files, opened once at start: log key, seal, file store."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from urllib.parse import urlsplit

from portal.audit import attestation
from portal.audit.keys import LogKey, load_or_make_signer, settled_origin
from portal.config import Settings
from portal.core.extras import PKCS11
from portal.letters.seal.signer import Sealer, change_passphrase, load_sealer, make_self_made_ca
from portal.lib.storage.factory import open_files
from portal.lib.storage.store import FileStore


@dataclass(frozen=True)
class Installation:
    """What issuing and checking need besides the database. ``passing`` are files of some days only."""

    settings: Settings
    log_key: LogKey
    sealer: Sealer
    files: FileStore
    passing: FileStore
    attesters: tuple[attestation.Attester, ...] = ()
    """Who is shown the log's daily checkpoint."""

    def seal_facts(self) -> dict[str, object]:
        """The record's ``seal``: whose certificate, and whether it is self-made."""
        return {
            "subject": self.sealer.subject,
            "fingerprint": self.sealer.fingerprint,
            "self_made": self.sealer.self_made,
        }

    def log_facts(self) -> dict[str, str]:
        """The record's ``log``: its name, and the key of today that signs it."""
        return {"origin": self.log_key.origin, "vkey": self.log_key.vkey}


def open_house(settings: Settings) -> Installation:
    """Load the keys, making those that an installation may make itself.

    Raises `portal.letters.seal.signer.BadSealKey` where the seal's key cannot be used, and
    `portal.audit.signed_note.NoteError` where the log's key or name, or a witness's key, cannot be.
    """
    keys = settings.keys_dir
    keys.mkdir(parents=True, exist_ok=True, mode=0o700)
    return Installation(
        settings=settings,
        log_key=load_or_make_signer(
            keys / "log.seed",
            settled_origin(keys / "log.seed", settings.origin, insisted=bool(settings.log_origin)),
        ),
        sealer=_sealer(settings),
        files=open_files(settings, settings.files_dir),
        passing=open_files(settings, settings.passing_dir),
        attesters=(
            *(attestation.witness(key, url) for key, url in settings.witnesses),
            *(_anchor(url) for url in settings.anchor_urls),
        ),
    )


def _anchor(url: str) -> attestation.Attester:
    from portal.letters.seal.timestamps import stamp

    # Named by its host alone: the name is public, and the rest of the address may be an account's secret.
    return attestation.anchor(urlsplit(url).hostname or "", partial(stamp, url))


def _sealer(settings: Settings) -> Sealer:
    """The seal's key from where the settings have it; without any, a self-made one."""
    if settings.seal_module:
        PKCS11.require_installed()
        from portal.letters.seal.pkcs11_signer import Token, load_token_sealer

        token = Token(settings.seal_module, settings.seal_passphrase, settings.seal_token, settings.seal_key)
        return load_token_sealer(token, settings.seal_certificates)
    if settings.seal_p12:
        return load_sealer(settings.seal_p12, settings.seal_passphrase)
    # The passphrase of a self-made key protects nothing beyond the folder it lies in.
    passphrase = settings.secret_key
    p12 = make_self_made_ca(settings.keys_dir, "Rensho", passphrase=passphrase, at=datetime.now(UTC))
    if settings.secret_also:
        change_passphrase(p12, settings.secret_also, passphrase)
    return load_sealer(p12, passphrase)
