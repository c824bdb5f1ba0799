"""Email headers reach the recipient unchanged and cannot be used for injection."""

from email import message_from_bytes, policy
from email.message import EmailMessage

import pytest

from portal.notifications import headers

SUBJECTS = (
    "Receipt",
    "Your company's decision is asked: Request concerning the use of the Members’ works in Fable Video 2",
    "Will Northlight Pictures Ltd take part? Fable Video 2: use of members' works in the new service",
    "𠮷田アニメーション合同会社の参加のご確認：「Fable Video 2」における会員著作物の利用について",
)


@pytest.mark.parametrize("email_policy", [headers.ASCII_POLICY, headers.UTF8_POLICY])
@pytest.mark.parametrize("subject", SUBJECTS)
def test_folded_email_subject_round_trips(subject, email_policy):
    message = EmailMessage(policy=email_policy)
    message["Subject"] = subject
    message.set_content("text")
    raw = message.as_bytes()
    assert message_from_bytes(raw, policy=policy.default)["Subject"] == subject
    assert max(map(len, raw.split(b"\r\n"))) <= 78


@pytest.mark.parametrize("email_policy", [headers.ASCII_POLICY, headers.UTF8_POLICY])
@pytest.mark.parametrize("name", ["To", "From", "Reply-To"])
def test_an_address_that_looks_encoded_is_not_decoded(name, email_policy):
    address = "=?utf-8?q?someone?=@aoba.example"
    message = EmailMessage(policy=email_policy)
    message[name] = address
    assert message[name] == address  # The SMTP envelope is taken from here.
    assert message.as_bytes().startswith(f"{name}: {address}\r\n".encode())


@pytest.mark.parametrize("separator", ["\r", "\r\n", "\x0b", "\x00", "\x85", "\u2028"])
def test_line_breaks_in_email_subject_become_spaces(separator):
    message = EmailMessage(policy=headers.ASCII_POLICY)
    message["Subject"] = f"Paid{separator}Bcc: x@x.example"
    parsed = message_from_bytes(message.as_bytes(), policy=policy.default)
    assert parsed.items() == [("Subject", "Paid Bcc: x@x.example")]
