"""Sample values for each sign-off email."""

from types import SimpleNamespace

MAIL = SimpleNamespace(base_url="https://portal.association.example", timezone="Asia/Tokyo")
