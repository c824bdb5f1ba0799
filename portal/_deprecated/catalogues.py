"""The former Flask-Babel domain. The portal uses Flask-Babel's own."""

from flask_babel import Domain


class SharedCatalogueDomain(Domain):  # type: ignore[misc]  # flask-babel ships no types
    """A message domain that loads the application's catalogues, as its base class does."""
