"""``make access``: generate docs/reference/permissions.md and its CSV file from `POLICY` and the URL map."""

import csv
import io
import tempfile
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Final

from flask import Flask

from portal.api.v1 import OPERATIONS
from portal.app import create_app
from portal.config.settings import ROOT, Settings
from portal.core.permissions import POLICY, Permission, Role
from portal.help.permission_labels import (
    FEATURE_LABELS,
    HELP_MEMBER_ROLES,
    HELP_STAFF_ROLES,
    PERMISSION_LABELS,
)
from portal.members.dto import ROLE_LABELS
from portal.web.access import get_endpoint_access

PAGE: Final = ROOT / "docs" / "reference" / "permissions.md"
ROUTES_CSV: Final = PAGE.with_suffix(".csv")
_LANGUAGE: Final = "en"
_COLUMNS: Final = (
    "Area",
    "Action",
    "Permission",
    "Roles",
    "Step-up",
    "Method",
    "Path",
    "Why no session is needed",
)

BY_TOKEN: Final = frozenset(f"v1.{name}" for name, operation in OPERATIONS.items() if operation.scope)
"""Routes that reject browser sessions (tests/api/auth/test_tokens.py)."""

WHY_PUBLIC: Final[Mapping[str, str]] = {
    **{
        f"v1.{name}": f"Requires an API token with `{operation.scope}`; its owner's roles apply"
        for name, operation in OPERATIONS.items()
        if operation.scope
    },
    "api.docs": "API documentation",
    "api.feed": "Calendar clients cannot sign in; the URL contains a per-user token",
    "v1.access_token": "Requires an OAuth client secret",
    "v1.description": "API documentation",
    "v1.get_checkpoint": "Anyone can audit the log",
    "v1.get_letter": "Published letters are public",
    "v1.list_letters": "Published letters are public",
    "v1.verify": "Anyone can verify a letter; rate-limited by IP address",
    "assets.file": "Static assets",
    "audit.attested": "Anyone can audit the log",
    "audit.bundle": "Anyone can audit the log; confidential entries are salted commitments",
    "audit.checkpoint": "Anyone can audit the log",
    "audit.entry": "Anyone can audit the log; confidential entries are salted commitments",
    "audit.index": "Anyone can audit the log",
    "audit.proof": "Anyone can audit the log",
    "audit.tile": "Anyone can audit the log",
    "audit.vkey": "The log's public key",
    "correspondence.letter": "Published letters are public",
    "correspondence.letter_copy": "Published letters are public",
    "correspondence.letter_pdf": "Published letters are public",
    "correspondence.letter_preview": "Published letters are public",
    "correspondence.letter_works": "Published letters are public",
    "correspondence.signatory_logo": "Only logos that a published letter's page shows",
    "correspondence.letter_image": "Only images in the body of a published letter",
    "correspondence.press_kit": "Published letters are public",
    "correspondence.press_statement": "Published letters are public",
    "letters.logo": "The association's logo is in the header of every page",
    "correspondence.published": "Published letters are public",
    "rehearsal.sign_in": "Demo accounts only, in demo mode, for direct loopback requests; otherwise 404",
    "rehearsal.signer_email": "In demo mode, for direct loopback requests; otherwise 404",
    "rehearsal.verify_sample": "In demo mode, for direct loopback requests; otherwise 404",
    "home.index": "Start page; shows the home page after sign-in",
    "privacy.privacy": "Privacy notice",
    "healthz": "Liveness check",
    "help.index": "Public help",
    "help.roles": "Explains who can access a member's data",
    "help.words": "Public help",
    "identity.ask_reset": "Password reset; the response is the same for every email address",
    "identity.company": "Finds a company's identity provider; rate-limited by IP address",
    "identity.oidc_callback": "Single sign-on callback, bound to the browser that started it",
    "identity.oidc_start": "Redirects to the identity provider",
    "identity.reset": "Requires a single-use 256-bit link, valid for 30 minutes",
    "identity.reset_sent": "Confirms a password reset request",
    "identity.authenticator": "In demo mode, for direct loopback requests; otherwise 404",
    "identity.passkey": "Sign-in; rate-limited by account and IP address",
    "identity.passkey_options": "Passkey challenge; contains no user data",
    "identity.second": "Second step of sign-in; requires the first",
    "identity.sign_in": "Sign-in; rate-limited by account and IP address",
    "identity.sign_out": "Ends the current session, if any",
    "letters.download_by_link": "Returns the PDF attached to the email; expires with the signature request",
    "letters.link_preview": "Draft PDF of the letter behind a personal link",
    "letters.log_vkey": "The log's public key",
    "letters.seal_pem": "The seal's certificate",
    "letters.verify": "Anyone can verify a letter; rate-limited by IP address",
    "letters.verify_reference": "Target of the code printed on a letter",
    "members.setup": "Requires a single-use 256-bit link, valid for 24 hours while the installation is empty",
    "members.invitation": "Requires a single-use 256-bit link, valid for 14 days",
    "backup.progress": "Shows only that a restore is in progress, or redirects",
    "backup.upload": "Requires the setup link, which is checked before the upload is read",
    "metrics": "Requires the metrics token; 404 if none is configured",
    **dict.fromkeys(
        ("notifications.inbox", "notifications.mail"),
        "In demo mode or without a mail server, for direct loopback requests; otherwise 404",
    ),
    "signoffs.link": (
        "A personal link (256 bits) shows the letter; answering needs an emailed code or a sign-in"
    ),
    "signoffs.handed_over": "Confirms a hand-over, only in the browser that made it; otherwise 404",
    "signoffs.link_image": "Only images in a revision of the letter behind a personal link",
    "signoffs.link_logo": "The member's own logo on the page of a personal link, if the letter prints logos",
    "signoffs.sign_in_code": "Sign-in with an emailed code; the response is the same for every email address",
    "signoffs.link_resume": "Code entry for a code session that has timed out; rate-limited",
    "signoffs.link_renew": (
        "Emails a new link to the address on record, if its holder is still the signer; rate-limited"
    ),
    "signoffs.link_code": "Code entry for a personal link; rate-limited",
    "sending.sign_on": (
        "An open sign-on link (256 bits) shows the letter; a request needs an emailed code; rate-limited"
    ),
    "sending.sign_on_image": "Only images in the text behind an open sign-on link",
    "sending.sign_on_status": "A request's own link (256 bits), once its email address is confirmed",
    "layout.switch": "Changes the interface language",
    "policy_reports": "Receives Content Security Policy reports from browsers",
    "readyz": "Readiness check for load balancers",
    "static": "Static assets",
    "styleguide.styleguide": "Demo mode only; otherwise 404",
}
"""Why each public route needs no sign-in. A test fails for a public route that is not listed."""


@dataclass(frozen=True)
class Route:
    """A route and one of its methods. *access* is a permission, or ``public``."""

    endpoint: str
    method: str
    address: str
    access: str


def _describe_roles(roles: frozenset[Role]) -> str:
    """Describe a set of roles in as few words as possible."""
    parts = []
    for group, name in (
        (HELP_MEMBER_ROLES, "all member roles"),
        (HELP_STAFF_ROLES, "all staff roles"),
    ):
        held = [ROLE_LABELS[role][0].render(_LANGUAGE) for role in group if role in roles]
        if held:
            parts.append(name if len(held) == len(group) else ", ".join(held))
    return "; ".join(parts)


def _describe_step_up(permission: Permission) -> str:
    max_age = POLICY[permission].proof
    return "" if max_age is None else f"{int(max_age.total_seconds()) // 60} min"


def _describe_route(route: Route) -> dict[str, str]:
    row = {"Path": route.address, "Method": route.method, "Permission": route.access}
    if route.access == "public":
        return row | {"Why no session is needed": WHY_PUBLIC[route.endpoint]}
    permission = Permission(route.access)
    return row | {
        "Area": FEATURE_LABELS[route.access.split(":")[0]].render(_LANGUAGE),
        "Action": PERMISSION_LABELS[permission].render(_LANGUAGE),
        "Roles": _describe_roles(POLICY[permission].roles),
        "Step-up": _describe_step_up(permission),
    }


PAGE_TEXT: Final = """# Permissions

[permissions.csv](permissions.csv) lists each route with its action and roles, \
or the reason why it needs no session.
Most of those routes are [internal](../upgrading.md#what-every-release-promises).
`make access` generates it and this page from the routes and `POLICY` in `portal/core/permissions.py`.
To choose a role, read `/help/roles` in the portal.

- Every route declares one permission or is marked public. Any other route is denied.
- The use case checks the permission again, along with ownership.
- Another member's resources return 404. A user without the role gets 403 for a resource they can see, \
and otherwise 404.
- *Step-up* is how long an identity confirmation remains valid. It covers only that action \
on that content.
- `tests/application/access/matrix.csv` lists the tested response for each role and owner.

## Data visibility

| Data | Members see | Staff see (with one exception, below) |
| --- | --- | --- |
| A member's own details, users, works lists, answers, reservations and enquiries | All | All |
| Another member's works, users, comments and reservations | Nothing | All |
| Who has signed, before the letter is issued | Nothing, unless the round shares counts or names | All |
| Shared works | A match with a public entry, once staff ask or decide | Which members list it |
| An issued letter | The public edition: signatories at once, those that declined once it is published, \
and others once it is delivered or published. \
A late signer gets the current copy instead of an unpublished letter that shows something withheld since. \
Named signatories also get the recipient edition if the association's settings allow it | \
Both editions and the full record |
| A delivery | By default, its channel and dates. A proof only if staff share that file | \
All, including the staff note |
| A log entry | The public commitment | Its content |

An officer whose email address also acts for a member is the other members' competitor. \
Without another staff role,
that officer cannot read their reasons, reservations, enquiries, receipts, works lists or offered evidence,
or the certificate and ZIP exports that hold them.

Use cases accept only the fields they name. Derived values, such as a letter's state and signatories, \
are never read from a
form. Anything submitted, signed, numbered or issued is immutable.
"""


def routes(app: Flask) -> list[Route]:
    """Return every route with each of its methods, except HEAD and OPTIONS."""
    with app.app_context():
        return [
            Route(rule.endpoint, method, rule.rule, str(get_endpoint_access(rule.endpoint)))
            for rule in app.url_map.iter_rules()
            for method in sorted((rule.methods or set()) - {"HEAD", "OPTIONS"})
        ]


def render_routes_csv(app: Flask) -> str:
    """Return the expected content of the CSV file: a row for each route and method, public routes last."""
    output = io.StringIO()
    writer = csv.DictWriter(output, _COLUMNS, lineterminator="\n")
    writer.writeheader()
    ordered = sorted(
        routes(app), key=lambda route: (route.access == "public", route.access, route.address, route.method)
    )
    writer.writerows(map(_describe_route, ordered))
    return output.getvalue()


def main() -> None:
    """Write the page and the CSV file."""
    with tempfile.TemporaryDirectory() as folder:
        settings = Settings(
            data_dir=Path(folder),
            database_url=f"sqlite:///{folder}/rensho.db",
            secret_key="s" * 40,
            demo=True,
        )
        ROUTES_CSV.write_text(render_routes_csv(create_app(settings)), encoding="utf-8")
    PAGE.write_text(PAGE_TEXT, encoding="utf-8")


if __name__ == "__main__":
    main()
