"""The migration scripts, and a database on which none has run."""

from portal.config.settings import ROOT

VERSIONS = sorted((ROOT / "migrations" / "versions").glob("*.py"))
