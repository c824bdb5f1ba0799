"""A case to which release 3.0 gave several recipients stays readable, and its letters can be finished."""

import pytest

from portal import db
from portal.campaigns.secrets import RECIPIENT, SecretSearch
from portal.campaigns.service import load_campaign
from portal.letters.service import list_campaign_issues

pytestmark = pytest.mark.parametrize("baseline", ["5f68b2dd"], indirect=True)


def test_letters_are_grouped_by_recipient(upgraded_database, baseline):
    cases = baseline.manifest["cases"]
    letters = (cases["several_recipients"]["open"], cases["related_draft"]["draft"])
    letters += (cases["respelled"]["first"], cases["joint"])
    groups = [
        [issue.recipient_group for issue in db.fetch(list_campaign_issues, letter["campaign"])]
        for letter in letters
    ]
    assert groups == [[1, 2], [1], [0, 0], [0]]


def test_several_recipients_are_trusted_no_more_than_the_public(upgraded_app, baseline):
    cases = baseline.manifest["cases"]
    case_id = cases["several_recipients"]["company"]["campaign"]
    name = baseline.manifest["signers"]["chidori"]["company"]
    assert db.fetch(lambda session: SecretSearch(session, case_id, RECIPIENT).find(f"{name} signed."))
    respelled = db.fetch(load_campaign, cases["respelled"]["first"]["campaign"])
    assert respelled.get_stored_email(respelled.addressee) == cases["respelled"]["email"]
