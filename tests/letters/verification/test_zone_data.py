"""Times follow the pinned zone data, and a letter that was sealed under older data still verifies."""

import subprocess
import sys
import zoneinfo
from contextlib import contextmanager
from importlib import resources

import pytest

from portal.core.paths import PACKAGE_DIR
from portal.letters.pdf.letter import render_letter_pdf
from portal.letters.record.schema import CountersignatureRecord, EditionKind, ExhibitRecord
from portal.letters.seal.signer import seal_pdf
from tests.support.letters.seal_examples import (
    AT,
    LOG,
    get_test_sealer,
    make_example_projection,
    make_log_entry,
    make_log_proof,
)
from tests.support.verification import verify_bytes

variation = pytest.mark.variation
TITLE = {"en": "Capture", "ja": "画面"}
SUMMER, WINTER = "2026-07-01T20:00:00Z", "2026-12-01T20:00:00Z"
NOON, LAST_HOUR = "2026-12-10T20:00:00Z", "2026-12-10T07:30:00Z"


@pytest.fixture
def old_zone_folder(tmp_path):
    """Return zone files in which Vancouver still changes its clocks with Los Angeles, as in version 2025b."""
    (tmp_path / "America").mkdir()
    rules = resources.files("tzdata").joinpath("zoneinfo/America/Los_Angeles").read_bytes()
    (tmp_path / "America/Vancouver").write_bytes(rules)
    return tmp_path


@contextmanager
def use_zone_files(folder):
    zoneinfo.reset_tzpath([folder])
    zoneinfo.ZoneInfo.clear_cache()
    try:
        yield
    finally:
        zoneinfo.reset_tzpath([])
        zoneinfo.ZoneInfo.clear_cache()


def make_projection(layout, signed_at=NOON, captured=(SUMMER, WINTER), **changes):
    return make_example_projection(
        EditionKind.public,
        exhibits=tuple(
            ExhibitRecord(title=TITLE, captured_at=at, sha256="sha256:" + "1" * 64) for at in captured
        ),
        countersignatures=(CountersignatureRecord(TITLE, TITLE, signed_at, "0" * 64),),
        options={
            "layout": layout,
            "time_zone": "America/Vancouver",
            "presentation": {"signatories": "signers"},
        },
        **changes,
    )


def seal_and_verify(unsealed, projection, schedule):
    data = seal_pdf(unsealed, get_test_sealer(), reason="Issued", at=AT)
    proof = make_log_proof(make_log_entry(data, projection, schedule))
    return verify_bytes(
        data, certificate_pem=get_test_sealer().pem(), log_vkey=LOG.verifier.vkey, proof_text=proof
    )


def test_system_zone_files_are_ignored(old_zone_folder):
    script = (
        "import datetime, portal, zoneinfo;"
        "print(datetime.datetime(2027, 1, 15, 17, tzinfo=zoneinfo.ZoneInfo('America/Vancouver')))"
    )
    printed = subprocess.check_output(
        [sys.executable, "-c", script], cwd=PACKAGE_DIR.parent, env={"PYTHONTZPATH": str(old_zone_folder)}
    )
    assert printed.strip() == b"2027-01-15 17:00:00-07:00"


@pytest.mark.parametrize(
    ("layout", "options"),
    [
        (14, {}),
        pytest.param(5, {}, marks=variation),
        pytest.param(8, {"signed_at": LAST_HOUR}, marks=variation),
        pytest.param(14, {"signed_at": LAST_HOUR}, marks=variation),
        pytest.param(14, {"signed_at": LAST_HOUR, "captured": ()}, marks=variation),
    ],
)
def test_letter_sealed_under_older_zone_data_is_genuine(old_zone_folder, layout, options):
    projection, schedule = make_projection(layout, **options)
    with use_zone_files(old_zone_folder):
        unsealed = render_letter_pdf(projection, schedule)
    assert unsealed != render_letter_pdf(projection, schedule)
    assert seal_and_verify(unsealed, projection, schedule).genuine


@variation
def test_letter_that_prints_another_instant_is_not_genuine(monkeypatch):
    projection, schedule = make_projection(14)
    with monkeypatch.context() as patch:
        patch.setattr(
            "portal.letters.pdf.parts.exhibits._format_capture_time",
            lambda _letter, _at: "1 December 2026, 13:00 (UTC-08:00)",
        )
        unsealed = render_letter_pdf(projection, schedule)
    assert not seal_and_verify(unsealed, projection, schedule).genuine
