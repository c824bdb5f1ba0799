"""Validation of an offline answer's source, consents and evidence files."""

from dataclasses import replace
from datetime import timedelta

import pytest

from portal.signoffs.offline.validation import (
    Channel,
    OfflineAnswerSource,
    apply_consent_defaults,
    build_evidence_filename,
    detect_evidence_type,
    validate_answer_source,
    validate_evidence_files,
)
from tests.support.members.authority import PDF
from tests.support.scenario import AT

MAIL = "From: 山田 <yamada@kaze.example>\r\nSubject: 承認\r\n\r\n承認します。\r\n"
SOURCE = OfflineAnswerSource("山田 花子", "Head of Legal", Channel.telephone, AT + timedelta(hours=1))


def list_invalid_fields(source):
    return [
        problem.where for problem in validate_answer_source(source, opened_at=AT, now=AT + timedelta(hours=2))
    ]


def test_offline_answer_source_needs_valid_name_office_channel_and_time():
    assert list_invalid_fields(SOURCE) == []
    assert list_invalid_fields(replace(SOURCE, name=" ", office="x" * 201, channel="rumour")) == [
        "name",
        "office",
        "channel",
    ]
    assert list_invalid_fields(replace(SOURCE, name="x" * 201)) == ["name"]
    assert list_invalid_fields(replace(SOURCE, at=AT - timedelta(minutes=1))) == ["at"]
    assert list_invalid_fields(replace(SOURCE, at=AT + timedelta(hours=3))) == ["at"]


def test_offline_answer_may_be_dated_in_minute_that_vote_opened():
    opened = AT + timedelta(seconds=40)
    assert not list(validate_answer_source(replace(SOURCE, at=AT), opened_at=opened, now=opened))


def test_missing_offline_consents_default_to_narrowest_choice():
    assert apply_consent_defaults({}) == {
        "text": False,
        "mandate": False,
        "naming": "unnamed",
        "listing": "withheld",
        "corrections": False,
    }
    assert apply_consent_defaults({"text": True, "mandate": "yes", "naming": "public", "listing": ""}) == {
        "text": True,
        "mandate": False,
        "naming": "public",
        "listing": "withheld",
        "corrections": False,
    }


@pytest.mark.parametrize(
    ("data", "kind"),
    [
        (PDF, "application/pdf"), (MAIL.encode(), "text/plain"), (MAIL.encode("iso-2022-jp"), "text/plain"),
        (b"He said yes.", "text/plain"), (b"\x00\x01", None), (b"MZ\x90\x00", None), (b"%PDF-1.7 cut off", None),
        (b"\x89PNG\r\n\x1a\n cut off", None), (b"\x07", None), ("Oui, signé".encode("cp1252"), "text/plain"),
        (MAIL.encode("shift_jis"), "text/plain"), (MAIL.encode("utf-16"), "text/plain"), (b"\xff\xfe\x00", None),
    ],
)  # fmt: skip
def test_evidence_type_is_detected_from_file_content(data, kind):
    assert detect_evidence_type(data) == kind


def test_evidence_filename_extension_matches_detected_type():
    assert build_evidence_filename("answer.EML", "text/plain") == "answer.eml"
    assert build_evidence_filename("../note.exe", "text/plain") == "note.txt"
    assert build_evidence_filename("scan", "application/pdf") == "scan.pdf"


def test_outlook_message_is_accepted_but_other_ole_files_are_not():
    header = bytes.fromhex("d0cf11e0a1b11ae1").ljust(512, b"\0")
    stream = "__properties_version1.0".encode("utf-16-le")
    assert build_evidence_filename("RE Letter.exe", detect_evidence_type(header + stream)) == "RE Letter.msg"
    assert detect_evidence_type(header + "WordDocument".encode("utf-16-le")) is None
    assert detect_evidence_type(b"MZ" + stream) is None


def test_missing_empty_binary_or_excessive_evidence_is_rejected():
    assert not list(validate_evidence_files([("a.pdf", PDF)]))
    for files in (
        [],
        [("a.pdf", PDF)] * 11,
        [("a", b"")],
        [("a", b"\x00")],
        [("a", b"a" * ((10 << 20) + 1))],
    ):
        assert [problem.where for problem in validate_evidence_files(files)] == ["files"]
