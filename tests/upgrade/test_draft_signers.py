"""A draft that 0.6 or 0.7 stored refers to each company's signer, unless staff typed someone else."""

import pytest

from portal import db
from portal.members.people.colleagues import get_person_entry_id
from portal.sending.drafts import list_planned_signers
from tests.upgrade.steps import sign_in

pytestmark = [
    pytest.mark.integration,
    pytest.mark.parametrize("baseline", ["89b999c1", "6f0a8feb"], indirect=True),
]


def read_draft(manifest):
    """Return the address that the draft would ask at each of the manifest's companies."""
    rows = {row.member_id: row.email for row in db.fetch(list_planned_signers, manifest["draft"]["letter"])}
    assert rows.keys() == manifest["draft"]["rows"].keys()
    return {key: rows[member_id] for key, member_id in manifest["companies"].items()}


def test_draft_keeps_its_signers_and_the_person_whom_staff_typed(upgraded_app, baseline):
    manifest = baseline.manifest
    asked = read_draft(manifest)
    for key in ("handed_over", "new_contact", "replaced", "unchanged", "typed"):
        assert asked[key] == manifest["draft"]["rows"][manifest["companies"][key]]


def test_draft_does_not_ask_an_address_whose_access_ended(upgraded_app, baseline):
    asked = read_draft(baseline.manifest)
    for key in ("removed", "corrected", "voided"):
        assert asked[key] != baseline.manifest["signers"][key]["email"]


def test_draft_follows_a_later_change_of_signer(upgraded_app, baseline):
    manifest, staff = baseline.manifest, sign_in(upgraded_app, baseline, "staff")
    changes = {"unchanged": "jon@moss.example", "handed_over": "ada@iris.example"}
    for key, email in changes.items():
        member_id = manifest["companies"][key]
        staff.open(f"/members/{member_id}/people/signer?person={get_person_entry_id(member_id, email)}")
        staff.press("Make signer")
    assert changes.items() <= read_draft(manifest).items()
