"""Version 1 of the API, with one module of schemas and operations per resource.

Only staff can create tokens. Actions that require step-up authentication have no operation: signing off,
countersigning, issuing, withdrawing, and granting or ending seats.
"""

from typing import Final

from portal.api.v1 import (
    campaigns,
    deliveries,
    letters,
    log,
    members,
    public,
    rounds,
    sending,
    sign_on,
    works,
)

GROUPS: Final = (
    members.api,
    campaigns.api,
    works.api,
    letters.api,
    rounds.api,
    sending.api,
    sign_on.api,
    deliveries.api,
    log.api,
    public.api,
)
OPERATIONS: Final = {operation.name: operation for group in GROUPS for operation in group.operations}
