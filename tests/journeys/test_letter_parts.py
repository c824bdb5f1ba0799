"""A letter with a legend, an image and an enclosure through HTTP, from the editor to the public page."""

import io
import json

import pytest

from tests.journeys.joint_issuers import LETTER, press, sign
from tests.support.client import Browser
from tests.support.drafting.letters import list_image_urls
from tests.support.images import make_image
from tests.support.scenarios.http_journey import PASSWORD, User, set_up_association
from tests.support.tiers import DATABASES
from tests.support.worker import run_worker

pytestmark = pytest.mark.integration

SOURCE = """# Harbour fees

Without prejudice {.legend}

Please keep the fees as they are.

Yours sincerely, {.closing}

Enclosure: Survey {.enclosure}
"""


def assert_in_order(text: str, *parts: str) -> None:
    for part in parts:
        assert part in text
        text = text.partition(part)[2]


@pytest.mark.parametrize("new_portal", DATABASES, indirect=True)
def test_image_and_parts_reach_the_personal_link_and_the_public_page(new_portal, wishes):
    app, first_invitation = new_portal
    staff = User(app, "sakura@alliance.example").open(first_invitation).accept_invitation()
    officer = set_up_association(staff)
    staff.open("/settings/assurance").submit(level="standard", password=PASSWORD)
    staff.open("/letters/new").submit(addressee="Port Authority", text=LETTER)
    staff.submit(lines="Northgate Printers Guild, Sam Okafor, sam@northgate.example")
    review = staff.path
    editor = review.replace("/review", "/edit").replace("/letters/", "/drafts/")
    upload = (io.BytesIO(make_image()), "fees.png")
    staff.open(editor).submit(text_en=SOURCE, image=upload, image_description="Fees", add_image="yes")
    status = staff.open(review).submit(send="1").path

    sam, anonymous = User(app, "sam@northgate.example").follow_mail("/sign/"), app.test_client()
    assert_in_order(sam.text, "Without prejudice", "Please keep", "are added here", "Enclosure: Survey")
    (link_url,) = list_image_urls(sam.response)
    image = Browser(app, "en").download(link_url)
    assert image.startswith(b"\x89PNG")
    query = link_url.partition("?")[2]
    other_query = f"of={app.extensions['rensho-installation'].files.put(make_image(colour='red'))}"
    assert anonymous.get(link_url.replace(query, other_query)).status_code == 404
    sign(sam, wishes, title="Chair")
    assert sam.download(f"/drafts/image?{query}") == image

    officer.follow_mail("/rounds/")
    press(officer, "Countersign and issue")
    run_worker(app)
    publish = press(staff.open(status), "Publish letter")
    record = json.loads(staff.download(publish.replace("/publish", "/public/record.json")))
    public = Browser(app, "en").open(f"/letters/{record['reference']}")
    officer_name = next(iter(record["countersignatures"][0]["names"].values())).split()[-1]
    assert_in_order(public.text, "Without prejudice", "Please keep", "sincerely", officer_name, "Enclosure:")
    (public_url,) = list_image_urls(public.response)
    assert anonymous.get(public_url).data == image
    assert anonymous.get(public_url.replace(query, other_query)).status_code == 404
