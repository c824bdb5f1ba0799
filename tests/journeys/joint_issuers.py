"""Sign a letter that has joint issuers, through HTTP."""

from tests.support.audit.wishes import Wishes
from tests.support.client import CODE_PATTERN, find_in_outbox
from tests.support.scenarios.http_journey import PASSWORD, User
from tests.support.worker import run_worker

LETTER = "# Harbour fees\n\nDear Minister,\n\nPlease keep the fees as they are.\n\nYours sincerely,"


def choose_naming(signer: User, wishes: Wishes, naming: str) -> dict[str, str]:
    """Record a choice for the company whose signing page is open, and return it as form data."""
    heading = signer.html.xpath("string(//*[@id='answer']/h2)")
    wishes.choose(heading.removeprefix("Sign for "), naming)
    return {"naming": naming}


def sign(signer: User, wishes: Wishes, naming: str = "public", **fields: str) -> None:
    """Submit the signing form and confirm it with the emailed code."""
    signer.submit(**choose_naming(signer, wishes, naming), **fields)
    run_worker(signer.app)
    outbox = signer.app.extensions["rensho-settings"].outbox_dir
    signer.submit(email_code=find_in_outbox(outbox, signer.email, CODE_PATTERN))
    assert signer.path.startswith("/signoffs/")


def press(user: User, label: str) -> str:
    """Submit the form of the button with this label, and return the path that it was posted to."""
    path = user.page.read_button(label).url
    user.press(label, password=PASSWORD)
    return path
