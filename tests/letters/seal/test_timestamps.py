"""Timestamp authorities are tried in order, with a timeout, and validated. The letter records the outcome."""

import re
from datetime import timedelta

import pytest
import sqlalchemy as sa

from portal import db
from portal.letters.issuance import service as issuance
from portal.letters.models import Edition
from portal.letters.seal.signer import seal_pdf
from portal.letters.seal.timestamps import TimestampAuthority, TimestampError, call_with_failover
from portal.notifications import delivery, mailer
from tests.letters.authorities import INVALID, SLOW, FakeAuthorities
from tests.support.installations import open_test_installation
from tests.support.letters.seal_examples import AT, get_test_sealer, make_example_projection, render_stub_pdf
from tests.support.verification import verify_with_new_proof

UNREACHABLE_URL = "http://127.0.0.1:9/"


@pytest.fixture(scope="module")
def authorities():
    with FakeAuthorities() as server:
        server.time = AT + timedelta(hours=1)
        yield server


def test_authority_provides_the_timestamp(authorities):
    projection, schedule = make_example_projection()
    projection["seal"]["timestamped"] = True
    authority = TimestampAuthority(authorities.url + "tsa")
    data = seal_pdf(
        render_stub_pdf(projection, schedule), get_test_sealer(), reason="x", at=AT, authority=authority
    )
    verdict = verify_with_new_proof(data, projection, schedule)
    assert verdict.genuine, [str(step.message) for step in verdict.steps]
    assert verdict.facts["timestamp"] == "2026-11-21T04:04:05Z"
    assert verdict.facts["signed_at"] == "2026-11-21T03:04:05+00:00"


@pytest.mark.variation
def test_timestamp_authorities_with_invalid_responses_are_skipped(authorities, tmp_path):
    urls = [UNREACHABLE_URL, *(authorities.url + item for item in INVALID), authorities.url + "tsa"]
    settings = open_test_installation(tmp_path / "installation", tsa_urls=tuple(urls)).settings

    def request_timestamp(authority):
        authority.fetch_certificate_status()
        return authority.url

    assert call_with_failover(settings, request_timestamp) == authorities.url + "tsa"


@pytest.mark.integration
def test_slow_timestamp_authorities_time_out(authorities):
    """Without the timeout, both would eventually return a valid timestamp."""
    for path in SLOW:
        authority = TimestampAuthority(authorities.url + path)
        authority.seconds = 0.3
        with pytest.raises(TimestampError):
            authority.fetch_certificate_status()


@pytest.mark.parametrize("name", ["other", "forged", "unfit"])
def test_invalid_timestamp_token_is_rejected_when_sealing(authorities, name):
    with pytest.raises(TimestampError, match="ValueError"):
        seal_pdf(
            render_stub_pdf(*make_example_projection()),
            get_test_sealer(),
            reason="x",
            at=AT,
            authority=TimestampAuthority(authorities.url + name),
        )


@pytest.mark.variation
def test_timestamp_of_another_signature_fails_verification(authorities):
    """The token is outside the signed data, so it can be replaced by another of the same length."""
    projection, schedule = make_example_projection()
    pdf = render_stub_pdf(projection, schedule)
    first_pdf, second_pdf = (
        seal_pdf(
            pdf,
            get_test_sealer(),
            reason="x",
            at=AT + timedelta(days=n),
            authority=TimestampAuthority(authorities.url + "tsa"),
        )
        for n in (0, 1)
    )
    imprints = []
    for data in (first_pdf, second_pdf):
        signature = bytes.fromhex(re.search(rb"/Contents <([0-9A-F]+)>", data)[1].decode())
        imprints.append(
            re.search(
                rb"\x30\x31\x30\x0d\x06\x09`\x86H\x01e\x03\x04\x02\x01\x05\x00\x04\x20(.{32})",
                signature,
                re.DOTALL,
            )[1]
        )
    first, second = (imprint.hex().upper().encode() for imprint in imprints)
    assert first_pdf.count(first) == 1
    swapped = first_pdf.replace(first, second)
    assert "different signature" in str(verify_with_new_proof(swapped, projection, schedule).steps[1].message)


# --- issued letters -------------------------------------------------------------------------------


@pytest.fixture
def issue_with_authorities(scenario, tmp_path):
    """Return a function that issues the letter with given authorities and returns (timestamped, PDF) per edition."""

    def issue(*urls):
        installation = open_test_installation(tmp_path / "installation", tsa_urls=urls)
        mailer.configure_mailer(delivery.create_mailer(installation.settings))
        scenario.open("2/3")
        scenario.carry(0, 1)
        scenario.countersign()
        view = scenario.reserve(installation)
        issuance.seal_issue(scenario.staff, issue_id=view.id, installation=installation)
        with db.get_database().readers() as session:
            rows = session.scalars(sa.select(Edition)).all()
        assert rows
        return [
            (row.projection["seal"]["timestamped"], installation.files.get(row.file_digest)) for row in rows
        ]

    return issue


def has_stamp(data):
    return b"060B2A864886F70D010910020E" in data  # id-aa-timeStampToken (RFC 3161 appendix A)


@pytest.mark.integration
def test_letter_is_timestamped_by_second_authority_if_first_is_unreachable(
    issue_with_authorities, authorities
):
    for is_timestamped, pdf in issue_with_authorities(UNREACHABLE_URL, authorities.url + "tsa"):
        assert is_timestamped
        assert has_stamp(pdf)


@pytest.mark.integration
def test_letter_is_sealed_without_a_timestamp_if_no_authority_responds(issue_with_authorities, authorities):
    for is_timestamped, data in issue_with_authorities(UNREACHABLE_URL, authorities.url + "refusing"):
        assert not is_timestamped
        assert not has_stamp(data)


@pytest.mark.integration
def test_authority_failing_between_editions_leaves_both_without_a_timestamp(
    issue_with_authorities, authorities, monkeypatch
):
    original, remaining = authorities._stamped, [2]  # Only the first edition gets a time stamp.

    def fail_after_first(path, body):
        remaining[0] -= 1
        return original(path if remaining[0] >= 1 else "page", body)

    monkeypatch.setattr(authorities, "_stamped", fail_after_first)
    results = issue_with_authorities(authorities.url + "tsa")
    assert remaining[0] <= 0
    assert [(is_timestamped, has_stamp(data)) for is_timestamped, data in results] == [(False, False)] * 2
