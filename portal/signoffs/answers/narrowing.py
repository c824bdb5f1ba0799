"""Limit a signature that is recorded in its signer's absence to what the company last agreed to."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from sqlalchemy.orm import Session

from portal.core.digest import digest_of
from portal.core.errors import Conflict
from portal.core.i18n.messages import msg
from portal.identity.people.email_addresses import address_key
from portal.signoffs.answers.earlier_choices import find_earlier_choices
from portal.signoffs.consents import Naming, fit_consents, narrow_consents
from portal.signoffs.dto import RoundView, SignoffView
from portal.signoffs.rounds.frame import list_issuer_ids
from portal.signoffs.rounds.queries import build_round_view, get_round_row


def narrow_signoff_rows(session: Session, rows: Sequence[Mapping[str, Any]]) -> list[Mapping[str, Any]]:
    """Return new sign-offs' columns with each company's last choice in the case, wherever that is narrower.

    Raises `Conflict` for a joint issuer's approval, which would always publish the company and its signer.
    """
    narrowed: dict[str, Mapping[str, Any]] = {}
    for round_id in {row["round_id"] for row in rows if row["consents"]}:
        view = build_round_view(session, get_round_row(session, round_id))
        approvals = [row for row in rows if row["round_id"] == round_id and row["consents"]]
        addresses = {row["member_id"]: _get_address(row) for row in approvals}
        if addresses.keys() & list_issuer_ids(view.frame):
            raise Conflict(msg("A joint issuer must sign through its own link."))
        earlier = find_earlier_choices(session, view.campaign_id, addresses)
        for row in approvals:
            limit = fit_consents(earlier.get(row["member_id"], {}), view.frame["addressee"])
            narrowed[row["id"]] = _replace_consents(row, narrow_consents(row["consents"], limit))
    return [narrowed.get(row["id"], row) for row in rows]


def narrow_supporters(session: Session, signoffs: Sequence[SignoffView]) -> list[SignoffView]:
    """Apply to one round's supporters any narrower naming that they asked for before it was numbered."""
    if not signoffs:
        return []
    view = build_round_view(session, get_round_row(session, signoffs[0].round_id))
    addresses = {signoff.member_id: "" for signoff in signoffs}
    choices = find_earlier_choices(session, view.campaign_id, addresses, until=view.frozen_at)
    return [
        replace(
            old,
            consents=replace(
                old.consents, naming=narrow_naming(view, old.consents.naming, choices.get(old.member_id))
            ),
        )
        for old in signoffs
        if old.consents
    ]


def narrow_naming(view: RoundView, naming: Naming, choices: Mapping[str, Any] | None) -> Naming:
    """Return *naming*, or that of *choices* if it is narrower."""
    limit = fit_consents(choices or {}, view.frame["addressee"])
    return Naming(narrow_consents({"naming": naming.value}, limit)["naming"])


def _get_address(row: Mapping[str, Any]) -> str:
    return address_key(row["act"]["evidence"].get("signature_request", {}).get("sent_to", ""))


def _replace_consents(row: Mapping[str, Any], consents: Mapping[str, Any]) -> dict[str, Any]:
    document = {**row["act"], "consents": consents}
    if consents["naming"] == Naming.unnamed:
        document.pop("printed", None)
    logo = document.get("printed", {}).get("logo")
    return {**row, "consents": consents, "logo": logo, "act": document, "digest": digest_of(document)}
