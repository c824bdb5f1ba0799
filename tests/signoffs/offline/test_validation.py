"""What has to be written down of an answer that was given outside the portal."""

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
from tests.signoffs.stage import AT

PDF = b"%PDF-1.7\n1 0 obj\n<<>>\nendobj\n%%EOF\n"
MAIL = "From: 山田 <yamada@kaze.example>\r\nSubject: 承認\r\n\r\n承認します。\r\n"
HEARD = OfflineAnswerSource("山田 花子", "Head of Legal", Channel.telephone, AT + timedelta(hours=1))


def problems(heard):
    return [one.where for one in validate_answer_source(heard, opened_at=AT, now=AT + timedelta(hours=2))]


def test_who_said_it_when_and_how():
    assert problems(HEARD) == []
    assert problems(replace(HEARD, name=" ", office="", channel="rumour")) == ["name", "office", "channel"]
    assert problems(replace(HEARD, name="x" * 201)) == ["name"]
    assert problems(replace(HEARD, at=AT - timedelta(minutes=1))) == ["at"]
    assert problems(replace(HEARD, at=AT + timedelta(hours=3))) == ["at"]


def test_the_minute_in_which_the_vote_opened_is_late_enough():
    opened = AT + timedelta(seconds=40)
    assert not list(validate_answer_source(replace(HEARD, at=AT), opened_at=opened, now=opened))


def test_nothing_is_assumed():
    """What was not said is not given, and of the choices the narrowest is taken."""
    assert apply_consent_defaults({}) == {
        "text": False, "mandate": False, "naming": "unnamed", "listing": "withheld", "corrections": False,
    }  # fmt: skip
    assert apply_consent_defaults({"text": True, "mandate": "yes", "naming": "public", "listing": ""}) == {
        "text": True, "mandate": False, "naming": "public", "listing": "withheld", "corrections": False,
    }  # fmt: skip


@pytest.mark.parametrize(
    ("data", "kind"),
    [
        (PDF, "application/pdf"), (MAIL.encode(), "text/plain"), (MAIL.encode("iso-2022-jp"), "text/plain"),
        (b"He said yes.", "text/plain"), (b"\x00\x01", None), (b"MZ\x90\x00", None), (b"%PDF-1.7 cut off", None),
        (b"\x89PNG\r\n\x1a\n cut off", None), (b"\x07", None),
    ],
)  # fmt: skip
def test_what_shows_it_is_known_by_its_bytes(data, kind):
    assert detect_evidence_type(data) == kind


def test_the_name_of_a_file_says_what_it_is():
    assert build_evidence_filename("answer.EML", "text/plain") == "answer.eml"
    assert build_evidence_filename("../note.exe", "text/plain") == "note.txt"
    assert build_evidence_filename("scan", "application/pdf") == "scan.pdf"


def test_evidence_is_needed_and_has_limits():
    assert not list(validate_evidence_files([("a.pdf", PDF)]))
    for files in (
        [],
        [("a.pdf", PDF)] * 11,
        [("a", b"")],
        [("a", b"\x00")],
        [("a", b"a" * ((10 << 20) + 1))],
    ):
        assert [one.where for one in validate_evidence_files(files)] == ["files"]
