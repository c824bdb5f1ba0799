"""The WSGI entry point of a checkout: ``gunicorn wsgi:app`` and ``flask --app wsgi``."""

from portal.wsgi import app, settings

__all__ = ["app", "settings"]
