"""Account emails do not send a person who only uses emailed codes to a password page."""

from dataclasses import replace

import pytest

from portal import db
from portal.identity.accounts import request_email_change
from portal.identity.login.password_reset import request_password_reset
from portal.identity.people.emails import notify_password_changed
from portal.identity.people.service import find_person
from portal.signoffs.requests.codes import open_code_session
from tests.support.actors import anonymous_actor
from tests.support.audit.closing import check_accountless_emails
from tests.support.audit.contents import read_emails
from tests.support.queued_mail import list_mail
from tests.support.signoffs.requests import EMAIL, create_account, get_code, send_request, start_code_session
from tests.support.worker import run_worker

pytestmark = pytest.mark.variation


def deliver(app):
    run_worker(app)
    return [mail for mail in read_emails(app.extensions["rensho-settings"].outbox_dir) if mail.to == EMAIL]


@pytest.mark.integration
@pytest.mark.parametrize("has_account", [False, True])
def test_only_account_holders_are_sent_to_sign_in_or_reset(app, vote, has_account):
    if has_account:
        create_account()
    token = send_request(vote)
    start_code_session(token)
    elsewhere = replace(anonymous_actor(minutes=2), address="203.0.113.9")
    open_code_session(elsewhere, token=token, code=get_code(token, minutes=2))
    request_password_reset(anonymous_actor(), email=EMAIL)
    db.run(request_email_change, vote.staff, email=EMAIL)
    assert bool(list_mail("identity/signed_in")) == has_account
    text = "".join(mail.body for mail in deliver(app))
    assert ("/sign-in" in text, "/reset" in text) == (has_account, has_account)
    assert len(list_mail("identity/no_password")) == (not has_account)


def test_audit_reports_a_password_link_to_a_person_without_an_account(app, vote):
    start_code_session(send_request(vote))
    assert not list(check_accountless_emails(app, deliver(app)))
    db.run(notify_password_changed, anonymous_actor(), person=db.fetch(find_person, EMAIL), by_reset=True)
    (fault,) = check_accountless_emails(app, deliver(app))
    assert fault.endswith("links to /reset")
