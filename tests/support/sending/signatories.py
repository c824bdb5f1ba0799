"""Sign through a personal link, and read the signatories."""

import pytest

from tests.support.issuing import preview_record
from tests.support.scenarios.office import list_rounds
from tests.support.sending.link_visitor import JANE, LinkVisitor
from tests.support.sessions import restore_step_up


@pytest.fixture
def visit(app):
    """Return a function that opens the last link sent to an address, in English."""

    def open_link(address=JANE):
        visitor = LinkVisitor(app, address)
        with visitor.client.session_transaction() as cookie:
            cookie["language"] = "en"
        return visitor.open(visitor.link)

    restore_step_up(app)
    return open_link


def sign(visitor, **fields):
    return visitor.press("Approve and sign", **{"title": "Counsel"} | fields).enter_code("Confirm and sign")


def list_signatories(app, office):
    record, _works = preview_record(
        office.staff, list_rounds(office)[0].id, app.extensions["rensho-installation"]
    )
    return record["signatories"]["named"]


def list_choices(visitor, name, state=""):
    """Return the values of the inputs called *name*. *state* is an XPath filter such as ``[@checked]``."""
    return visitor.html.xpath(f"//input[@name='{name}']{state}/@value")
