"""Subjects reach the reader letter by letter."""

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


@pytest.mark.parametrize("way", [headers.ASCII_POLICY, headers.UTF8_POLICY])
@pytest.mark.parametrize("subject", SUBJECTS)
def test_a_subject_comes_back_exactly(subject, way):
    message = EmailMessage(policy=way)
    message["Subject"] = subject
    message.set_content("text")
    sent = message.as_bytes()
    assert message_from_bytes(sent, policy=policy.default)["Subject"] == subject
    assert max(map(len, sent.split(b"\r\n"))) <= 78
