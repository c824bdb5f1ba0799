"""Open a personal link and enter its code."""

from tests.journeys.journey import CODE, PHONE, SIGN_LINK


def open_link(journey, email, *, checked=False):
    member = journey.add_user(email, checked=checked, viewport=PHONE)
    member.link = journey.mail.take(email, SIGN_LINK)[0]
    member.open(member.link)
    return member


def enter_code(journey, member, button):
    member.enter_credential("Six-digit code", journey.mail.take(member.email, CODE)[0])
    member.press(button)
