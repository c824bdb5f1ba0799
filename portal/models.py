"""Load every feature's tables."""

import importlib
from typing import Final

_PACKAGES: Final = (
    "api",
    "audit",
    "campaigns",
    "correspondence",
    "drafting",
    "evidence",
    "identity",
    "jobs",
    "letters",
    "members",
    "notifications",
    "ops.system",
    "ops.settings",
    "sending",
    "signoffs",
    "signoffs.corrections",
    "signoffs.offline",
    "signoffs.requests",
    "signoffs.sign_on",
    "tasks",
    "web.submissions",
    "works",
    "works.published_lists",
)


def load_models() -> None:
    """Import each ``models.py``, so that ``Base.metadata`` is complete."""
    importlib.import_module("portal.campaigns.case_facts")
    for package in _PACKAGES:
        importlib.import_module(f"portal.{package}.models")
