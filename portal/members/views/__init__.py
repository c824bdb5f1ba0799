"""Pages for members, invitations and seats. Importing a module adds its routes to the blueprint."""

from portal.members.views import (
    accept_invitation,
    accounts,
    affiliates,
    authority,
    contacts,
    directory,
    first_run,
    invitations,
    logo,
    member_import,
    membership,
    registry,
    seat_management,
    settings,
    sso,
)
from portal.members.views.base import bp

__all__ = [
    "accept_invitation",
    "accounts",
    "affiliates",
    "authority",
    "bp",
    "contacts",
    "directory",
    "first_run",
    "invitations",
    "logo",
    "member_import",
    "membership",
    "registry",
    "seat_management",
    "settings",
    "sso",
]
