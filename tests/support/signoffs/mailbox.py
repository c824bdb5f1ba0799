"""Sign in with a code from the sign-in page."""

from dataclasses import replace

from portal import db
from portal.signoffs.requests import mailbox
from tests.support.actors import anonymous_actor
from tests.support.scenarios.link_signer import read_secrets
from tests.support.signoffs.requests import EMAIL


def visitor(network=0, **later):
    return replace(anonymous_actor(**later), address=f"192.0.2.{network}")


def ask(email=EMAIL, actor=None, browser_token=""):
    """Request a code, and return the arguments of `sign_in`. The code is None if none was ever emailed."""
    browser_token = db.run(mailbox.send_code, actor or visitor(), email=email, browser_token=browser_token)
    sent = read_secrets("signoffs/code", email.lower())
    return {"email": email, "browser_token": browser_token, "code": sent[-1]["code"] if sent else None}


def sign_in(email=EMAIL, **later):
    return mailbox.sign_in(visitor(**later), **ask(email, visitor(**later)))
