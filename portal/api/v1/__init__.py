"""Version 1 of the API: a file for each kind of things, with its shapes and its operations.

Only staff have tokens for it. What needs a person's proof of identity has no operation: signing off,
countersigning, issuing, withdrawing, granting and ending seats.
"""

from typing import Final

from portal.api.v1 import campaigns, deliveries, letters, log, members, public, rounds, works

GROUPS: Final = (
    members.api,
    campaigns.api,
    works.api,
    letters.api,
    rounds.api,
    deliveries.api,
    log.api,
    public.api,
)
OPERATIONS: Final = {one.name: one for group in GROUPS for one in group.operations}
