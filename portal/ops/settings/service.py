"""Apply the settings that an administrator saved in the browser.

Stored values go through the same readers as environment variables. They are read from the database when they
are needed, so a change reaches every process at once and pages that do not need them run no extra query.

Changes need step-up authentication. Secrets are never shown again, and must be re-entered when the server or
account changes. If stored values cannot be decrypted, ``rensho doctor`` fails.
"""

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime
from functools import lru_cache, partial
from typing import Final

from portal import db
from portal.config.mail import read_mail_settings
from portal.config.settings import Settings
from portal.config.timestamps import read_tsa_settings
from portal.config.variables import InvalidSettingError
from portal.core.actor import system_actor
from portal.core.encryption import Secrets
from portal.core.errors import DatabaseBusyError
from portal.core.i18n.messages import LazyMessage, msg
from portal.letters.installation import Installation
from portal.letters.seal.revocation import has_revocation_source
from portal.letters.seal.signer import Sealer, SealKeyError
from portal.notifications import delivery
from portal.notifications.mailer import Mailer, UnavailableBackend
from portal.ops.settings import seals, store
from portal.ops.settings.store import Section, StoredSection, Values
from portal.ops.system.revocation import apply_revocation

_UNREADABLE: Final[Mapping[Section, LazyMessage]] = {
    Section.mail: msg(
        "The saved email settings cannot be read. Restore the previous secret key, or enter them again in "
        "Settings."
    ),
    Section.seal: msg(
        "The saved seal certificate cannot be read. Restore the previous secret key, or upload it again in "
        "Settings."
    ),
    Section.timestamps: msg(
        "The saved time-stamp settings cannot be read. Restore the previous secret key, or enter them again "
        "in Settings."
    ),
}
_UNREADABLE_MAIL: Final = "unreadable"
"""Replaces ``Settings.mail``, so that it names neither the inbox nor a server."""


def use_stored_settings(installation: Installation) -> Installation:
    """Return *installation* with a ``current`` method that applies the stored settings."""
    return replace(installation, apply_stored_settings=get_effective_installation)


def get_effective_installation(installation: Installation) -> Installation:
    """Return a snapshot of *installation* with each stored group that the environment does not override.

    A group that cannot be read never falls back to its default. It is listed in ``unreadable_settings``, and
    mail or sealing stops until it is repaired. Sealing also stops if the certificate is known to be revoked.
    """
    settings, sealer = installation.settings, installation.sealer
    unreadable: dict[str, LazyMessage] = {}
    sections = dict(_load_sections())
    if generated := sections.pop(Section.default_seal, None):
        sections.setdefault(Section.seal, generated)
    for section in Section:
        stored = sections.get(section)
        if stored is None or is_overridden(installation.settings, section):
            continue
        try:
            if section is Section.seal:
                sealer = seals.load_stored_sealer(stored, settings, is_generated=stored is generated)
            else:
                settings = _apply_section(settings, section, stored)
        except InvalidSettingError, SealKeyError:
            unreadable[section] = _UNREADABLE[section]
    if Section.mail in unreadable:
        settings = replace(settings, mail=_UNREADABLE_MAIL, is_mail_public_only=True)
    if Section.seal in unreadable:
        sealer = seals.build_unusable_sealer(
            sections[Section.seal].certificates or "", unreadable[Section.seal]
        )
    elif Section.timestamps in unreadable:  # Do not seal letters without the time stamp that was chosen.
        sealer = seals.build_unusable_sealer(sealer.pem(), unreadable[Section.timestamps])
    return replace(
        installation,
        settings=settings,
        sealer=_apply_known_revocation(sealer),
        apply_stored_settings=None,
        unreadable_settings={**installation.unreadable_settings, **unreadable},
    )


def get_effective_mailer(installation: Installation, mailer: Mailer) -> Mailer:
    """Return *mailer* with the stored server and sender, if there are any.

    An installation in real use that has no server holds its emails instead of writing them to the test inbox.
    """
    settings = installation.settings
    stored = _load_sections().get(Section.mail) if settings.accepts_stored_mail else None
    if stored is None:
        return replace(mailer, awaits_server=settings.lacks_mail_server)
    try:
        configured = _create_mailer(_apply_section(settings, Section.mail, stored))
    except InvalidSettingError:
        return replace(mailer, backend=UnavailableBackend(str(_UNREADABLE[Section.mail])))
    return replace(
        mailer,
        backend=configured.backend,
        sender=configured.sender,
        rate=configured.rate,
        daily_limit=configured.daily_limit,
    )


@lru_cache(maxsize=1)
def _create_mailer(settings: Settings) -> Mailer:
    """Reuse the backend between batches: it holds the open connection and the OAuth access token."""
    return delivery.create_mailer(settings)


def has_stored_mail_server() -> bool:
    """Return whether a mail server is stored, or may be: an error page must render without the database."""
    try:
        return Section.mail in _load_sections()
    except DatabaseBusyError:
        return True


def is_overridden(settings: Settings, section: Section) -> bool:
    """Return whether the environment overrides *section*, so that stored values are ignored."""
    if section is Section.mail:
        return not settings.accepts_stored_mail
    if section is Section.seal:
        return bool(settings.seal_p12 or settings.seal_module)
    return bool(settings.tsa_urls)


def apply_values(settings: Settings, section: Section, values: Values) -> Settings:
    """Return *settings* with the mail or time-stamp *values*. Raise `InvalidSettingError`.

    Their hosts must be public, unless the installation is local or the operator allows private servers.
    """
    is_public_only = not settings.allows_private_servers
    if section is Section.mail:
        fields = read_mail_settings(values, is_stored=True)
        return replace(
            settings,
            **fields,
            is_mail_stored=True,
            is_mail_public_only=is_public_only,
            on_mail_token_rotation=partial(_store_refresh_token, settings.secrets),
        )
    return replace(settings, **read_tsa_settings(values), is_tsa_public_only=is_public_only)


def _store_refresh_token(secrets: Secrets, old: str, new: str) -> None:
    with suppress(DatabaseBusyError):  # The old token still works, and the next refresh replaces it.
        db.run(store.replace_refresh_token, system_actor(datetime.now(UTC)), secrets, old, new)


def _apply_section(settings: Settings, section: Section, stored: StoredSection) -> Settings:
    values = stored.decrypt(settings.secrets)
    if values is None:
        raise InvalidSettingError("The stored settings were encrypted with another secret key.")
    return apply_values(settings, section, values)


def _apply_known_revocation(sealer: Sealer) -> Sealer:
    if not has_revocation_source(sealer.certificate_der):
        return sealer
    return db.read(
        lambda session, actor: (
            apply_revocation(session, actor, sealer=sealer) if store.has_table(session) else sealer
        ),
        system_actor(datetime.now(UTC)),
    )


def _load_sections() -> Mapping[str, StoredSection]:
    return db.fetch(lambda session: store.load_sections(session) if store.has_table(session) else {})
