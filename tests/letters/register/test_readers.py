"""A company that is not a signatory gets the issued letter only once it is delivered or published."""

from contextlib import suppress

import pytest
import sqlalchemy as sa

from portal import db
from portal.core.errors import NotFound
from portal.correspondence import service as correspondence
from portal.correspondence.dto import ManualDelivery
from portal.correspondence.models import DeliveryChannel
from portal.drafting.follow_ups import create_follow_up_letter
from portal.drafting.service import load_revision
from portal.letters import service as letters
from portal.letters.bundles.tasks import collect_bundle_files, enqueue_bundle
from portal.letters.issuance.download_links import build_download_context, resolve_download
from portal.notifications.mailer import PermanentMailError
from portal.notifications.outbox import ATTACHMENTS_KEY
from portal.signoffs.requests.models import SignatureRequest
from portal.status import progress, todo
from tests.support.app import client_of
from tests.support.letters.issued import SILENT
from tests.support.queued_mail import list_mail
from tests.support.signoffs.requests import EMAIL

NOTICE = "cannot download the letter yet"


@pytest.fixture
def issued(issued_by_link):
    return issued_by_link


def list_routes(issued, member, address):
    """Return the functions through which a company can get the letter."""
    actor = issued.scenario.signatories[issued.scenario.member_ids[member]]
    installation, issue = issued.app.extensions["rensho-installation"], {"issue_id": issued.issue.id}
    request_id = db.fetch(
        lambda session: session.scalar(sa.select(SignatureRequest.id).filter_by(email=address))
    )
    path = build_download_context(installation, issue | {"signature_request_id": request_id})["download_path"]
    routes = []
    for function, arguments in {
        letters.get_edition: issue | {"name": "public"},
        letters.preview_public_letter: issue,
        enqueue_bundle: issue,
        collect_bundle_files: issue | {"installation": installation},
        resolve_download: {"token": path.removeprefix("/download/"), "installation": installation},
    }.items():
        with suppress(NotFound):
            db.run(function, actor, **arguments)
            routes.append(function)
    return routes


def test_company_that_did_not_sign_waits_for_delivery_or_publication(issued):
    emails, staff = dict(list_mail("letters/issued")), issued.scenario.staff
    assert ATTACHMENTS_KEY in emails[EMAIL]
    assert SILENT not in emails
    assert list_routes(issued, 2, SILENT) == []
    sent = ManualDelivery(channel=next(iter(DeliveryChannel)), to_text="Legal", at=staff.at)
    delivery = issued.run(correspondence.record_delivery, sent=sent)
    assert len(list_routes(issued, 2, SILENT)) == 5
    db.run(correspondence.fail_delivery, staff, delivery_id=delivery.id, at=staff.at, note="Returned.")
    assert list_routes(issued, 2, SILENT) == []
    issued.run(letters.publish_issue)
    assert len(list_routes(issued, 2, SILENT)) == 5


def test_company_that_withdraws_loses_access_and_its_queued_email(app, issued):
    assert len(list_routes(issued, 0, EMAIL)) == 5
    issued.scenario.withdraw(0)
    assert list_routes(issued, 0, EMAIL) == []
    with pytest.raises(PermanentMailError):
        build_download_context(
            app.extensions["rensho-installation"], dict(list_mail("letters/issued"))[EMAIL]
        )
    client = client_of(app, issued.scenario.signatories[issued.scenario.member_ids[0]])
    for path in (f"/issues/{issued.issue.id}", f"/rounds/{issued.issue.round_id}/sign"):
        html = client.get(path).text
        assert NOTICE in html
        assert "letter.pdf" not in html


@pytest.mark.integration
def test_failed_delivery_is_listed_before_the_next_step(issued):
    scenario, staff = issued.scenario, issued.scenario.staff
    sent = ManualDelivery(channel=next(iter(DeliveryChannel)), to_text="Legal", at=staff.at)
    delivery = issued.run(correspondence.record_delivery, sent=sent)
    db.run(correspondence.fail_delivery, staff, delivery_id=delivery.id, at=staff.at, note="Returned.")
    text = db.fetch(load_revision, scenario.round.revision_id).document
    db.run(create_follow_up_letter, staff, letter_id=scenario.letter_id, text=text)
    status = db.read(progress.get_campaign_status, staff, scenario.campaign_id)
    todos = db.read(todo.get_campaign_todos, staff, status)
    assert "could not be delivered" in str(todos.all_items[0].message)
    assert todos.all_items[1] == todos.next
