"""Pages for sign-in and account settings. Importing a module adds its routes to the blueprint."""

from portal.identity.views import account, login, mfa, security, sso
from portal.identity.views.base import bp

__all__ = ["account", "bp", "login", "mfa", "security", "sso"]
