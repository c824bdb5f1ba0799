"""Signing authority rules: effective roles, validation of the basis, and accepted evidence files."""

import struct
from datetime import UTC, date, datetime, timedelta

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.core.permissions import Role
from portal.members.authority_rules import (
    BINDING_ROLES,
    MAX_BYTES,
    AuthorityBasis,
    AuthorityKind,
    VerifiedAuthority,
    days_left,
    detect_document_type,
    get_basis_errors,
    get_effective_roles,
    get_evidence_file_error,
    sanitize_evidence_name,
)
from portal.members.models import AUTHORITY_MOVES, AuthorityState
from tests.support.images import make_png_header
from tests.support.members.authority import HTML, PDF, SVG

AT = datetime(2026, 11, 20, 9, tzinfo=UTC)


def make_authority(name="水城 彩", until=None):
    return VerifiedAuthority(
        id="1" * 32,
        basis=AuthorityBasis(AuthorityKind.office, "Director", None, until),
        verified_at=AT,
        verified_name=name,
        verified_by="",
    )


@given(st.sets(st.sampled_from(list(Role))), st.booleans())
def test_binding_roles_require_authority_verified_for_current_name(roles, renamed):
    assert get_effective_roles(roles, None, name="水城 彩", at=AT) == roles - BINDING_ROLES
    assert get_effective_roles(roles, make_authority("別 人"), name="水城 彩", at=AT) == roles - BINDING_ROLES
    name = "水城　彩" if renamed else "水城 彩"
    assert get_effective_roles(roles, make_authority(), name=name, at=AT) == roles


def test_authority_is_valid_up_to_and_including_its_end_time():
    end = AT + timedelta(days=3)
    authority = make_authority(until=end)
    assert get_effective_roles([Role.signatory], authority, name="水城 彩", at=end) == {Role.signatory}
    assert (
        get_effective_roles([Role.signatory], authority, name="水城 彩", at=end + timedelta(microseconds=1))
        == set()
    )
    assert days_left(end, AT) == 3
    assert days_left(end, end) == 0
    assert days_left(end, end + timedelta(seconds=1)) is None
    assert days_left(None, AT) is None


def list_invalid_fields(basis, *, staff=False, files=1):
    return [problem.where for problem in get_basis_errors(basis, staff=staff, files=files, at=AT)]


def test_authority_basis_errors_name_invalid_fields():
    good = AuthorityBasis(AuthorityKind.power_of_attorney, "by the director", date(2026, 11, 1))
    assert list_invalid_fields(good) == []
    assert list_invalid_fields(good, files=0) == ["files"]
    assert list_invalid_fields(AuthorityBasis(AuthorityKind.representative, " ")) == [
        "words",
        "document_date",
    ]
    assert list_invalid_fields(
        AuthorityBasis(AuthorityKind.internal_rule, "x" * 501, date(2026, 11, 25))
    ) == [
        "words",
        "document_date",
    ]
    assert list_invalid_fields(AuthorityBasis(AuthorityKind.stated, "Emperor", date(2026, 11, 1))) == ["kind"]
    assert list_invalid_fields(AuthorityBasis(AuthorityKind.office, "President")) == ["kind"]
    assert list_invalid_fields(AuthorityBasis(AuthorityKind.office, "President"), staff=True, files=0) == []
    past = AuthorityBasis(AuthorityKind.representative, "CEO", date(2020, 1, 1), AT - timedelta(seconds=1))
    assert list_invalid_fields(past) == ["valid_until"]


# --- files ------------------------------------------------------------------------------------------


def jpeg(width=1, height=1, frame=b"\xc0"):
    sof = b"\xff" + frame + struct.pack(">HBHHB", 11, 8, height, width, 1) + b"\x01\x11\x00"
    return b"\xff\xd8\xff\xe0\x00\x04JF" + sof + b"\xff\xda\x00\x02abc\xff\xd9"


def test_pdf_png_and_jpeg_are_detected_by_content():
    assert detect_document_type(PDF) == "application/pdf"
    assert detect_document_type(make_png_header()) == "image/png"
    assert detect_document_type(jpeg()) == detect_document_type(jpeg(frame=b"\xc2")) == "image/jpeg"


def test_jpeg_may_have_a_trailer_but_a_thumbnail_does_not_complete_it():
    photo = b"\xff\xd8\xff\xe1" + struct.pack(">H", len(jpeg()) + 2) + jpeg() + jpeg()[2:]
    assert detect_document_type(photo + b"\0\0Image_UTC_Data SEFT") == "image/jpeg"
    assert detect_document_type(photo[:-2]) is None


@pytest.mark.asvs("5.2.1", "5.2.2", "5.2.6")
@pytest.mark.parametrize(
    "data",
    [
        b"", HTML, SVG, b"%PDF", b"%PDF-1.7\n", b"%PDF-9.9\n%%EOF", HTML + PDF, b" " + PDF, b"\x89PNG\r\n\x1a\n",
        make_png_header()[:-1], make_png_header() + HTML, make_png_header(60_000, 60_000), make_png_header(0, 1), jpeg()[:-2], jpeg(40_000, 40_000), jpeg(0, 9),
        b"\xff\xd8\xff\xd9", b"\xff\xd8\xff\xe0\x00\x00" + jpeg()[8:], b"PK\x03\x04", b"GIF89a", b"MZ",
    ],
)  # fmt: skip
def test_invalid_evidence_content_is_rejected_despite_pdf_file_name(data):
    assert detect_document_type(data) is None
    assert get_evidence_file_error("power of attorney.pdf", data) is not None


@given(st.binary(max_size=200))
def test_document_type_detection_does_not_raise_for_arbitrary_bytes(data):
    detect_document_type(b"\xff\xd8\xff" + data + b"\xff\xd9")
    detect_document_type(b"\x89PNG\r\n\x1a\n" + data)
    assert detect_document_type(data) is None or data[:4] in {b"%PDF", b"\x89PNG", b"\xff\xd8\xff\xe0"}


def test_evidence_file_over_size_limit_is_rejected():
    assert get_evidence_file_error("a.pdf", PDF + b"\n" * MAX_BYTES + b"%%EOF") is not None
    assert get_evidence_file_error("a.pdf", PDF) is None


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("委任状.pdf", "委任状.pdf"),
        ("evil.html", "evil.html.pdf"),
        ("../../etc/passwd", "passwd.pdf"),
        ("C:\\temp\\poa.PDF", "poa.PDF"),
        ("a\r\nb\u202efdp.exe", "abfdp.exe.pdf"),
        ("", "file.pdf"),
        (".pdf", "pdf.pdf"),
        ("x" * 300, "x" * 120 + ".pdf"),
    ],
)
def test_evidence_file_name_is_sanitized(name, expected):
    assert sanitize_evidence_name(name, "application/pdf") == expected


def test_jpeg_evidence_keeps_jpg_or_jpeg_extension():
    assert sanitize_evidence_name("scan.jpeg", "image/jpeg") == "scan.jpeg"
    assert sanitize_evidence_name("scan.JPG", "image/jpeg") == "scan.JPG"


# --- claim states -----------------------------------------------------------------------------------


def test_authority_transitions_cover_all_states_and_closed_states_are_final():
    assert set(AUTHORITY_MOVES) == set(AuthorityState)
    assert AUTHORITY_MOVES[AuthorityState.verified] == {AuthorityState.withdrawn}
    assert not AUTHORITY_MOVES[AuthorityState.refused]
    assert not AUTHORITY_MOVES[AuthorityState.withdrawn]
