"""A signer sees what matters: the other signatures, a withdrawal, the receipt and a wrong hand-over."""

import pytest

from portal.signoffs.models import Visibility
from tests.support.scenarios.office import JANE, YAMADA
from tests.support.sending.link_visitor import LinkVisitor

WHO, HOW_MANY = "Who else has signed?", "How many have signed?"


def sign(app):
    return LinkVisitor(app).start_session().press("Approve and sign", title="Counsel", naming="public")


def test_link_offers_who_else_has_signed_and_shows_it_only_after_the_code(app, office):
    office.send(visibility=Visibility.names)
    before = LinkVisitor(app).text
    other = LinkVisitor(app, YAMADA).press("承認して署名", title="部長", naming="public")
    other.enter_code("認証して署名")
    jane = LinkVisitor(app)
    assert jane.text == before
    assert "青空" not in jane.press(WHO, title="Director").text
    assert "1 company 株式会社青空" in jane.enter_code().text
    assert jane.html.xpath("//input[@name='title']/@value") == ["Director"]


@pytest.mark.variation
@pytest.mark.parametrize(("visibility", "offered"), [("counts", [HOW_MANY]), ("nothing", [])])
def test_link_offers_only_what_the_letter_shares(app, office, visibility, offered):
    office.send(visibility=Visibility(visibility))
    text = LinkVisitor(app).text
    assert [label for label in (WHO, HOW_MANY) if label in text] == offered


def test_withdrawal_is_shown_on_the_earlier_receipt_and_on_the_letter(app, office):
    office.send()
    jane = sign(app)
    receipt = jane.path
    assert "We will email you" in jane.text
    jane.follow("Back to letter").follow("Withdraw answer").press("Withdraw")
    withdrawal = jane.path
    assert "This answer was withdrawn on" not in jane.text
    assert "This answer was withdrawn on" in jane.open(receipt).text
    assert "We will email you" not in jane.text
    assert jane.follow("View the latest receipt").path == withdrawal
    assert "Your company withdrew its answer on" in jane.follow("Back to letter").text
    jane.press("Approve and sign", title="Counsel", naming="public")
    assert "withdrew" not in jane.follow("Back to letter").text
    assert "replaced by a later one" in jane.open(receipt).text


def test_receipt_can_be_downloaded_before_the_worker_has_signed_the_log(app, office):
    office.send()
    jane = sign(app)
    assert "Thank you" in jane.text
    (path,) = jane.html.xpath("//a[contains(., 'Download receipt')]/@href")
    assert jane.client.get(path.replace("receipt.pdf", "proof.json")).status_code == 200


def test_signer_cannot_hand_over_to_their_own_address(app, office):
    office.send()
    jane = LinkVisitor(app).press("Ask someone else to sign").enter_code()
    jane.press("Send request", name="Omar Diaz", email=JANE.upper())
    assert jane.status == 422
    assert "This is your own address." in jane.text
    assert "You are signing as Jane Smith." in LinkVisitor(app).text
    jane.press("Send request", email="omar@acme.example")
    assert "Omar Diaz" in jane.text
    assert "can correct it and send the request again" in jane.text
