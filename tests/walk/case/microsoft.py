"""The stages that connect a Microsoft 365 mailbox, and check that it sent every email."""

from functools import partial

from portal.notifications.dsn import ID_HEADER
from tests.support.microsoft import store_delivery
from tests.walk.browser import Offer
from tests.walk.case.visits import Case, Stage, address, aim_for
from tests.walk.filling import RECIPIENT_EMAIL
from tests.walk.records import Records


def connect(case: Case) -> Stage:
    if not case.options.has("graph"):
        return
    microsoft = case.microsoft
    microsoft.on_delivery = partial(store_delivery, case.installation.settings.outbox_dir)
    tab = yield from case.open(case.secretary, address("/settings/email?service=microsoft"))
    microsoft.redirect_uris += tab.page.find_texts("//*[@id='redirect-uri']")
    application = {name: getattr(microsoft, name) for name in ("tenant", "client_id", "client_secret")}
    # The clock stands still while the worker runs, so the default rate would let only one email through.
    tab = yield from case.pursue(tab, aim_for("^Save and continue"), rate="1000", **application)
    link = tab.page.find_link(f"//a[starts-with(@href, '{microsoft.url}')]")
    tab = yield from case.open(case.secretary, Offer("Microsoft's redirect", microsoft.sign_in(link.url)))
    yield from case.pursue(tab, aim_for("^Use this mailbox"))


def check_deliveries(case: Case) -> Stage:
    """Each queued email reached Graph once, and only the letter to its recipient is kept in Sent Items."""
    if not case.options.has("graph"):
        return
    yield case.wait(minutes=1)
    microsoft, messages = case.microsoft, Records().list_rows("message")
    deliveries = [(each.mail.headers[ID_HEADER], each.recipient) for each in microsoft.delivered]
    (test_id, _recipient), *delivered = deliveries  # Connecting sends a test email, which is not queued.
    sent = [(row.id, row.recipient) for row in messages if row.state == "sent" and row.id > test_id]
    if not sent or sent != sorted(delivered):
        different = set(sent) ^ set(delivered)
        case.faults.append(f"{len(sent)} emails count as sent, and Graph has {len(delivered)}: {different}")
    kept = [mail.to for mail in microsoft.sent_items]
    if kept != ([] if case.options.kind == "statement" else [[RECIPIENT_EMAIL]]):
        case.faults.append(f"Sent Items has emails to {kept}")
