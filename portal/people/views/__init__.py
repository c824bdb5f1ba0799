"""A company's page, changes to its people, and merging. Importing a module adds its routes."""

from portal.people.views import changes, company, member_merge
from portal.people.views.base import bp

__all__ = ["bp", "changes", "company", "member_merge"]
