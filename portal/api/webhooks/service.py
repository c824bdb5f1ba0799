"""Webhooks after the Standard Webhooks specification: an endpoint is told of each log entry it asked for.

What an endpoint is told is that something happened: kind, identifier and time, never what the entry
says of it. Here are the endpoints and their secrets; the calls are in `portal.api.webhooks.delivery`.

Specification: https://www.standardwebhooks.com (signature ``v1``: HMAC-SHA256 over id.timestamp.body).
"""

from __future__ import annotations

import base64
import hmac
import secrets
from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Final

import sqlalchemy as sa
from sqlalchemy.orm import Session

from portal import db
from portal.api.models import WebhookAttempt, WebhookEndpoint
from portal.audit import log
from portal.core.actor import Actor, require_permission, step_up_binding
from portal.core.encryption import Secrets, box
from portal.core.errors import Conflict, NotFound
from portal.core.i18n.messages import msg
from portal.core.ids import new_id
from portal.core.permissions import Permission
from portal.lib.http_client import checked_url

OVERLAP: Final = timedelta(hours=24)
"""How long the secret before signs beside a new one."""
ROTATE: Final = "rotate"
"""What the proof for another secret is bound to, beside the endpoint."""
_SECRET_PREFIX: Final = "whsec_"  # noqa: S105 - what every secret begins with, by the specification


@dataclass(frozen=True)
class EndpointView:
    """An endpoint as staff see it, with its latest attempt; two secrets sign until ``both_until``."""

    id: str
    url: str
    kinds: tuple[str, ...]
    created_at: datetime
    disabled_at: datetime | None
    both_until: datetime | None
    last_at: datetime | None
    last_status: int | None
    last_detail: str | None


# --- pure parts -----------------------------------------------------------------------------------


def signature(secret: str, message_id: str, timestamp: int, body: bytes) -> str:
    """The ``webhook-signature`` of a call: ``v1,`` and base64. *timestamp* is seconds since 1970."""
    key = base64.b64decode(secret.removeprefix(_SECRET_PREFIX), validate=True)
    content = f"{message_id}.{timestamp}.".encode() + body
    return "v1," + base64.b64encode(hmac.digest(key, content, "sha256")).decode()


# --- use cases ------------------------------------------------------------------------------------


def register(
    session: Session,
    act: Actor,
    *,
    url: str,
    kinds: tuple[str, ...],
    secret_key: Secrets,
    loopback: bool = False,
) -> str:
    """Have *url* told of every entry from now on whose kind begins with one of *kinds* (none: of all).

    Returns the secret (``whsec_…``), which is shown once. *secret_key* is the installation's.
    """
    require_permission(act, Permission.webhook_manage, about=step_up_binding("new"))
    checked_url(url, loopback=loopback)
    kinds = tuple(kind.replace(".", ":") for kind in kinds)  # a receiver knows them with full stops
    secret = _new_secret()
    row = WebhookEndpoint(
        id=new_id(),
        url=url.strip(),
        secret=box(secret_key, "webhooks").encrypt(secret.encode()),
        kinds=list(kinds),
        sent_to=log.size(session),
        created_by=act.person_id,
        created_at=act.at,
    )
    session.add(row)
    session.flush()
    log.append(session, act, "api:webhook:registered", row.id, {"kinds": list(kinds)})
    return secret


def rotate(
    session: Session, act: Actor, *, endpoint_id: str, secret_key: Secrets, at_once: bool = False
) -> str:
    """A new secret, shown once. Unless *at_once*, the one before signs too during `OVERLAP`.

    Raises `Conflict` for an endpoint that is disabled.
    """
    require_permission(act, Permission.webhook_manage, about=step_up_binding(ROTATE, endpoint_id))
    row, secret = in_use(session, endpoint_id), _new_secret()
    # Both in one value, so that a change of the installation's key renews both.
    kept = secret if at_once else f"{secret} {secrets_of(row, act.at, secret_key)[0]}"
    row.secret = box(secret_key, "webhooks").encrypt(kept.encode())
    row.both_until = None if at_once else act.at + OVERLAP
    log.append(session, act, "api:webhook:rotated", row.id, {"at_once": at_once})
    return secret


def disable(session: Session, act: Actor, *, endpoint_id: str) -> None:
    """Call this endpoint no more. Raises `Conflict` if that is so already."""
    require_permission(act, Permission.webhook_manage, about=step_up_binding(endpoint_id))
    row = in_use(session, endpoint_id)
    row.disabled_at = act.at
    log.append(session, act, "api:webhook:disabled", row.id, {})


def endpoints(session: Session, act: Actor) -> tuple[EndpointView, ...]:
    """All endpoints, the newest first."""
    require_permission(act, Permission.webhook_manage, to_look=True)
    rows = session.scalars(sa.select(WebhookEndpoint).order_by(WebhookEndpoint.id.desc()))
    return tuple(_view(session, row, act.at) for row in rows)


def endpoint(session: Session, act: Actor, *, endpoint_id: str) -> EndpointView:
    """One endpoint. Raises `NotFound`."""
    require_permission(act, Permission.webhook_manage, to_look=True)
    row = session.get(WebhookEndpoint, endpoint_id)
    if row is None:
        raise NotFound
    return _view(session, row, act.at)


# --- for this room --------------------------------------------------------------------------------


def in_use(session: Session, endpoint_id: str) -> WebhookEndpoint:
    """The endpoint, locked. Raises `NotFound`, and `Conflict` where it is disabled."""
    row = db.lock(session, WebhookEndpoint, endpoint_id)
    if row.disabled_at is not None:
        raise Conflict(msg("This endpoint is disabled already."))
    return row


def secrets_of(row: WebhookEndpoint, at: datetime, secret_key: Secrets) -> list[str]:
    """The secrets that sign at this time, the newest first."""
    kept = box(secret_key, "webhooks").decrypt(row.secret).decode().split()
    return kept if _both_until(row, at) else kept[:1]


def _both_until(row: WebhookEndpoint, at: datetime) -> datetime | None:
    return row.both_until if row.both_until and at < row.both_until else None


def _new_secret() -> str:
    return _SECRET_PREFIX + base64.b64encode(secrets.token_bytes(32)).decode()


def _view(session: Session, row: WebhookEndpoint, at: datetime) -> EndpointView:
    last = session.scalar(
        sa.select(WebhookAttempt)
        .where(WebhookAttempt.endpoint_id == row.id)
        .order_by(WebhookAttempt.id.desc())
        .limit(1)
    )
    return EndpointView(
        row.id,
        row.url,
        tuple(row.kinds),
        row.created_at,
        row.disabled_at,
        _both_until(row, at),
        last.at if last else None,
        last.status if last else None,
        last.detail if last else None,
    )
