"""The current application's settings, keys and file stores."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, cast

from flask import current_app

from portal.config import Settings

if TYPE_CHECKING:
    from portal.letters.installation import Installation

# Keys of ``app.extensions``. Existing programs use their values, so they cannot change.
INSTALLATION_KEY: Final = "rensho-house"
SETTINGS_KEY: Final = "rensho-settings"


def current_installation() -> Installation:
    """Return the keys and file stores that `portal.app` opened."""
    return cast("Installation", current_app.extensions[INSTALLATION_KEY])


def current_settings() -> Settings:
    """Return the settings that the application started with, without those saved in the browser."""
    return cast("Settings", current_app.extensions[SETTINGS_KEY])
