"""Start and expire sessions that begin with an emailed code, from a link or the sign-in page."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

from portal import db
from portal.identity.models import SignInSession
from portal.signoffs.requests import mailbox
from tests.support.actors import anonymous_actor
from tests.support.rows import update
from tests.support.scenarios.link_signer import read_secrets
from tests.support.signoffs.requests import EMAIL


def start_session(page, **address):
    return page.press("View your company’s answer").enter_code("Continue", **address)


def expire_sessions():
    update(SignInSession, last_seen_at=datetime.now(UTC) - timedelta(hours=1))


def visitor(network=0, **later):
    return replace(anonymous_actor(**later), address=f"192.0.2.{network}")


def ask(email=EMAIL, actor=None, browser_token=""):
    """Request a code, and return the arguments of `sign_in`. The code is None if none was ever emailed."""
    browser_token = db.run(mailbox.send_code, actor or visitor(), email=email, browser_token=browser_token)
    sent = read_secrets("signoffs/code", email.lower())
    return {"email": email, "browser_token": browser_token, "code": sent[-1]["code"] if sent else None}


def sign_in(email=EMAIL, **later):
    return mailbox.sign_in(visitor(**later), **ask(email, visitor(**later)))
