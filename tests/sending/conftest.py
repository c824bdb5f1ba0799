"""The application and the `Office` scenario."""

from tests.support.sending.fixtures import app, office, office_on_each_database

__all__ = ["app", "office", "office_on_each_database"]
