"""Attachments that bypass the standard library's line-by-line serializer."""

from email import message_from_bytes
from email.message import EmailMessage
from email.policy import default

import pytest

from portal.notifications.content.mime import OutgoingEmail
from portal.notifications.headers import ASCII_POLICY


@pytest.mark.parametrize("linesep", ["\r\n", "\n"])
def test_attachment_serialization_matches_standard_library(linesep):
    files = [bytes(range(256)) * 9, b"x", b"x" * 57]
    ours, standard = OutgoingEmail(ASCII_POLICY), EmailMessage(ASCII_POLICY)
    for message in (ours, standard):
        message.set_content("Hello")
    for data in files:
        ours.attach_file(data, "application/pdf", "書簡.pdf")
        standard.add_attachment(
            data, "application", "pdf", filename="書簡.pdf", params={"name": "attachment.pdf"}
        )
    for message in (ours, standard):
        message.set_boundary("=-=-=")
    policy = ASCII_POLICY.clone(linesep=linesep)
    assert ours.as_bytes(policy=policy) == standard.as_bytes(policy=policy)
    assert [part.get_content() for part in ours.iter_attachments()] == files


@pytest.mark.parametrize(
    ("filename", "name"),
    [
        ("FCA-2026-0001 要請書（非公開）.pdf", "FCA-2026-0001.pdf"),
        ('Café "terms".pdf', "Cafe terms.pdf"),
        (f"A-1 {'x' * 90} (confidential).pdf", f"A-1 {'x' * 40}-x (confidential).pdf"),
    ],
)
def test_attachment_also_has_a_plain_ascii_name(filename, name):
    message = OutgoingEmail(ASCII_POLICY)
    message.set_content("Hello")
    message.attach_file(b"letter", "application/pdf", filename)
    message.add_attachment(b"proof", "text", "plain", filename=filename, params={"charset": "utf-8"})
    assert message.as_bytes().count(f' name="{name}"'.encode()) == 2
    letter, proof = message_from_bytes(message.as_bytes(), policy=default).iter_attachments()
    assert (letter.get_filename(), proof.get_content_charset()) == (filename, "utf-8")


def test_empty_attachment_is_read_back_empty():
    # Not compared with the standard library, which adds a blank line from Python 3.15.
    message = OutgoingEmail(ASCII_POLICY)
    message.set_content("Hello")
    message.attach_file(b"", "application/pdf", "letter.pdf")
    (attachment,) = message_from_bytes(message.as_bytes(), policy=default).iter_attachments()
    assert attachment.get_content() == b""


@pytest.mark.parametrize("line", ["Dear Aoba,", "--=_part_0_", "--=_part_0_--"])
def test_email_body_cannot_imitate_mime_boundary(line):
    message = OutgoingEmail(ASCII_POLICY)
    message.set_content(f"{line}\nContent-Type: text/html\n\nText\n")
    message.attach_file(b"letter", "application/pdf", "letter.pdf")
    text, attachment = message_from_bytes(message.as_bytes(), policy=default).iter_parts()
    assert text.get_content().splitlines() == [line, "Content-Type: text/html", "", "Text"]
    assert attachment.get_content() == b"letter"


def test_a_shared_header_is_folded_for_each_line_ending():
    message = OutgoingEmail(ASCII_POLICY)
    message.set_content("連署", cte="base64")
    crlf, lf = (message.as_bytes(policy=ASCII_POLICY.clone(linesep=end)) for end in ("\r\n", "\n"))
    assert crlf == lf.replace(b"\n", b"\r\n")
