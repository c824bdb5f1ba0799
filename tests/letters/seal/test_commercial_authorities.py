"""Time-stamp authorities with accounts, rate limits and less common responses."""

import base64
import ssl
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa
from asn1crypto import cms, parser, tsp
from asn1crypto import x509 as asn1_x509
from cryptography import x509
from cryptography.hazmat.primitives import serialization

from portal import app, db
from portal.config.environment import from_environment
from portal.config.variables import InvalidSettingError
from portal.core.errors import PortalError
from portal.jobs import queue
from portal.letters.installation import open_installation
from portal.letters.issuance import service as issuance
from portal.letters.models import Edition
from portal.letters.seal import timestamps
from portal.letters.seal.long_term import collect_letter_statuses, create_archival_pdf
from portal.letters.seal.signer import seal_pdf
from portal.notifications import delivery, mailer
from tests.letters.authorities import FakeAuthorities, get_rsa_key
from tests.support.installations import open_test_installation
from tests.support.letters.seal_examples import AT, get_test_sealer, make_example_projection, render_stub_pdf
from tests.support.loopback import fake_dns
from tests.support.verification import verify_with_new_proof

BASIC = "Basic " + base64.b64encode(b"user:s3cret/@").decode()
ACCOUNT = {"RENSHO_TSA_USER": "user", "RENSHO_TSA_PASSWORD": "s3cret/@"}


def make_attribute_certificate(tag):
    """Return one with the given CertificateChoices tag. Some authorities tag version 2 as version 1."""
    names = [asn1_x509.GeneralName({"directory_name": asn1_x509.Name.build({"common_name": "Time audit"})})]
    algorithm = {"algorithm": "sha256_rsa"}
    info = {
        "version": "v2",
        "holder": {"entity_name": names},
        "issuer": cms.AttCertIssuer({"v2_form": {"issuer_name": names}}),
        "signature": algorithm,
        "serial_number": 7,
        "attributes": [],
        "att_cert_validity_period": {"not_before_time": AT, "not_after_time": AT},
    }
    fields = {"ac_info": info, "signature_algorithm": algorithm, "signature": bytes(256)}
    return tag + cms.AttributeCertificateV2(fields).dump()[1:]


EXTRA_CERTIFICATES = {
    "attribute-v1": make_attribute_certificate(b"\xa1"),
    "attribute-v2": make_attribute_certificate(b"\xa2"),
    "malformed": bytes.fromhex("3003020101"),
}
_CERTIFICATES_PATH = (1, 1, 0, 3)
"""Child indexes from a response to its token, the token's content, the signed data and its certificates."""


def _append_der(der, path, extra):
    """Append bytes to a nested value. asn1crypto's objects would parse them whenever a length ends in 0x80."""
    class_, method, tag, _, contents, _ = parser.parse(der)
    if not path:
        return parser.emit(class_, method, tag, contents + extra)
    start = end = 0
    for _ in range(path[0] + 1):
        start, end = end, end + parser.peek(contents[end:])
    child = _append_der(contents[start:end], path[1:], extra)
    return parser.emit(class_, method, tag, contents[:start] + child + contents[end:])


class CommercialAuthority(FakeAuthorities):
    """Records each Authorization header, and first sends the (status, headers) pairs in ``errors``."""

    def __init__(self):
        super().__init__()
        self.authorizations, self.errors = [], []

    def _post(self, request, body):
        if request.path != "/ocsp":
            self.authorizations.append(request.headers["Authorization"])
        if not self.errors:
            return super()._post(request, body)
        status, headers = self.errors.pop(0)
        request.send_response(status)
        for name, value in headers.items():
            request.send_header(name, value)
        return request.end_headers()

    def _stamped(self, path, body):
        response = tsp.TimeStampResp.load(super()._stamped(path, body))
        if path in EXTRA_CERTIFICATES:
            return _append_der(response.dump(), _CERTIFICATES_PATH, EXTRA_CERTIFICATES[path])
        if path == "modified":
            response["status"]["status"] = "granted_with_mods"
        if path == "key-identifier":
            key_id = x509.SubjectKeyIdentifier.from_public_key(self.stamp.public_key()).digest
            signer = response["time_stamp_token"]["content"]["signer_infos"][0]
            signer["version"], signer["sid"] = "v3", cms.SignerIdentifier({"subject_key_identifier": key_id})
        return response.dump()


@pytest.fixture
def tsa():
    with CommercialAuthority() as server:
        yield server


@pytest.fixture(autouse=True)
def waits(monkeypatch):
    """Record the seconds that the timestamp client would sleep, without sleeping."""
    seconds = []
    monkeypatch.setattr(timestamps, "sleep", seconds.append)
    return seconds


@pytest.fixture
def read_settings(tmp_path):
    return lambda urls, **env: from_environment(
        {"RENSHO_DATA": str(tmp_path), "RENSHO_TSA_URLS": urls, **env}
    )


# --- Accounts ---


def test_credentials_in_the_url_are_sent_and_never_shown(tsa, read_settings, caplog):
    settings = read_settings(tsa.url.replace("//", "//user:s3cret%2F%40@") + "s3cret-path")
    timestamps.check_authority(settings)
    tsa.errors = [(401, {})] * 2
    with pytest.raises(PortalError, match="denied access") as denied:
        timestamps.check_authority(settings)
    with pytest.raises(timestamps.TimestampError) as failed:
        timestamps.call_with_failover(settings, seal)
    assert tsa.authorizations == [BASIC] * 3
    assert "127.0.0.1" in caplog.text
    assert "s3cret" not in f"{caplog.text}{denied.value}{failed.value}{settings!r}"


def test_credentials_are_sent_only_to_the_first_timestamp_authority(tsa, read_settings):
    with CommercialAuthority() as other:
        tsa.errors = [(307, {"Location": other.url})]
        settings = read_settings(f"{tsa.url} {other.url}", **ACCOUNT)
        timestamps.call_with_failover(settings, seal)
    assert (tsa.authorizations, other.authorizations) == ([BASIC], [None])
    assert "s3cret" not in repr(settings)


@pytest.mark.variation
def test_log_anchor_uses_the_timestamp_authority_credentials(tsa, read_settings):
    (anchor,) = open_installation(read_settings("", RENSHO_LOG_ANCHORS=tsa.url, **ACCOUNT)).attesters
    anchor.ask(None, type("Checkpoint", (), {"text": "checkpoint"}))
    assert (anchor.name, tsa.authorizations) == ("127.0.0.1", [BASIC])


@pytest.mark.parametrize(
    ("urls", "env"),
    [
        ("https://user:s3cret/x@tsa.example", {}),
        ("https://user:123/s3cret@tsa.example", {}),
        ("ftp://user:s3cret@tsa.example", {}),
        ("https://user:s3cret@tsa.example", ACCOUNT),
        ("", ACCOUNT),
        ("https://tsa.example", {"RENSHO_TSA_PASSWORD": "s3cret"}),
        ("https://tsa.example", {**ACCOUNT, "RENSHO_TSA_USER": "a:b"}),
        ("https://tsa.example", {"RENSHO_TSA_CERTIFICATE": __file__}),
    ],
)
def test_invalid_timestamp_settings_are_rejected_without_quoting_secrets(read_settings, urls, env):
    with pytest.raises(InvalidSettingError, match="RENSHO_TSA") as error:
        read_settings(urls, **env)
    assert "s3cret" not in str(error.value)


def test_client_certificate_is_presented_to_the_timestamp_authority(
    tsa, read_settings, tmp_path, monkeypatch
):
    key, pem = get_rsa_key("tsa"), serialization.Encoding.PEM
    names = x509.SubjectAlternativeName([x509.DNSName("localhost")])
    identity, root = tmp_path / "identity.pem", tmp_path / "root.pem"
    identity.write_bytes(
        tsa._certificate("localhost", key.public_key(), names).public_bytes(pem)
        + key.private_bytes(
            pem, serialization.PrivateFormat.PKCS8, serialization.BestAvailableEncryption(b"open")
        )
    )
    root.write_text(tsa.pem())
    monkeypatch.setenv("SSL_CERT_FILE", str(root))
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=root)
    context.verify_mode = ssl.CERT_REQUIRED
    context.load_cert_chain(identity, password="open")
    accept = tsa.server.get_request
    tsa.server.get_request = lambda: (context.wrap_socket(accept()[0], server_side=True), ("", 0))
    url = f"https://localhost:{tsa.server.server_port}/"
    with pytest.raises(PortalError):
        timestamps.check_authority(read_settings(url))
    env = {"RENSHO_TSA_CERTIFICATE": str(identity), "RENSHO_TSA_CERTIFICATE_PASSPHRASE": "open"}
    timestamps.check_authority(read_settings(url, **env))
    with pytest.raises(InvalidSettingError, match="https"):
        read_settings(tsa.url, **env)


@pytest.mark.parametrize("address", ["10.0.0.1", "127.0.0.1"])
def test_timestamp_authority_entered_in_the_browser_must_have_a_public_address(
    read_settings, monkeypatch, address
):
    attempts, settings = fake_dns(monkeypatch, address), read_settings("http://tsa.example")
    with pytest.raises(PortalError, match="not on the public internet"):
        timestamps.check_authority(replace(settings, is_tsa_public_only=True))
    assert attempts == []
    with pytest.raises(PortalError, match=r"no network.*outgoing connections"):
        timestamps.check_authority(settings)
    assert attempts == [(address, 80)]


# --- Responses ---


def seal(authority, example=None):
    pdf = render_stub_pdf(*(example or make_example_projection()))
    return seal_pdf(pdf, get_test_sealer(), reason="x", at=AT, authority=authority)


@pytest.mark.integration
@pytest.mark.parametrize("path", ["modified", "key-identifier", "attribute-v1", "attribute-v2"])
def test_uncommon_timestamp_responses_can_be_sealed_verified_and_archived(tsa, path):
    projection, schedule = make_example_projection()
    projection["seal"]["timestamped"] = True
    tsa.time = AT + timedelta(hours=1)
    data = seal(timestamps.TimestampAuthority(tsa.url + path), (projection, schedule))
    verdict = verify_with_new_proof(data, projection, schedule)
    assert verdict.genuine, [str(step.message) for step in verdict.steps]
    tsa.time = None
    copy = create_archival_pdf(data, authority=timestamps.TimestampAuthority(tsa.url + path))
    assert copy.stamp_ends > datetime.now(UTC)


@pytest.mark.integration
@pytest.mark.parametrize("fault", ["malformed", "revoked", "expired"])
def test_authority_with_an_unusable_certificate_is_skipped(tsa, ca, read_settings, fault):
    if fault == "revoked":
        tsa.revoked.add(tsa.stamp.serial_number)
    if fault == "expired":
        tsa.time = tsa.stamp.not_valid_after_utc + timedelta(days=1)
    sealer, letter = ca.load(), seal(None)
    with CommercialAuthority() as other:
        settings = read_settings(f"{tsa.url}{fault} {other.url}")
        statuses = timestamps.call_with_failover(settings, lambda each: collect_letter_statuses(sealer, each))
        assert x509.load_der_x509_certificate(statuses[1].chain[0]) == other.stamp
        other.requests.clear()
        timestamps.call_with_failover(settings, lambda each: create_archival_pdf(letter, authority=each))
        assert other.requests
        with pytest.raises(PortalError, match="another authority"):
            timestamps.check_authority(settings)


@pytest.mark.parametrize(
    ("path", "errors", "advice"),
    [
        ("refusing", [], r"rejected the request \(rejection\). Ask"),
        ("tsa", [(404, {})], "404.*RFC 3161"),
        ("tsa", [(301, {"Location": "/moved"})], "301.*RFC 3161"),
    ],
)
def test_failed_connection_test_suggests_the_next_step(tsa, read_settings, path, errors, advice):
    tsa.errors = list(errors)
    with pytest.raises(PortalError, match=advice):
        timestamps.check_authority(read_settings(tsa.url + path))


@pytest.mark.variation
def test_timestamp_token_too_large_for_the_seal_is_rejected(tsa, monkeypatch):
    monkeypatch.setattr(timestamps, "MAX_TOKEN_BYTES", 100)
    with pytest.raises(timestamps.TimestampError, match="too large"):
        seal(timestamps.TimestampAuthority(tsa.url))


# --- Rate limits ---


def test_total_wait_for_a_rate_limited_timestamp_authority_is_limited(tsa, waits):
    tsa.errors = [(429, {})] * 5
    with pytest.raises(timestamps.AuthorityBusyError):
        seal(timestamps.TimestampAuthority(tsa.url))
    assert waits == [15] * 4


@pytest.fixture
def run_seal_job(scenario, tsa, tmp_path):
    """Reserve a letter. The function runs the worker *seconds* later, and returns what is timestamped."""
    installation = open_test_installation(tmp_path / "installation", tsa_urls=(tsa.url,))
    mailer.configure_mailer(delivery.create_mailer(installation.settings))
    scenario.open("2/3")
    scenario.carry(0, 1)
    scenario.countersign()
    actor = scenario.staff
    issue = scenario.reserve(installation, actor)
    worker = app.make_worker(installation)

    def run(seconds):
        worker.drain(actor.at + timedelta(seconds=seconds))
        with db.get_database().readers() as session:
            run.error = queue.find_job_error(session, issuance.get_seal_job_key(issue.id))
            return [row.projection["seal"]["timestamped"] for row in session.scalars(sa.select(Edition))]

    return run


@pytest.mark.integration
def test_short_retry_after_is_waited_for_and_a_long_one_reschedules_the_job(tsa, waits, run_seal_job):
    tsa.errors = [(429, {"Retry-After": "600"}), (429, {"Retry-After": "2"}), (503, {"Retry-After": "3"})]
    assert run_seal_job(0) == run_seal_job(599) == []
    assert run_seal_job.error == "No time stamp: 127.0.0.1: HTTP status 429"
    assert run_seal_job(610) == [True, True]
    assert waits == [2, 3]
    assert len(tsa.authorizations) == 3 + 2  # One request for each edition, and no trial.


@pytest.mark.integration
def test_the_letter_is_sealed_without_a_time_stamp_only_after_the_grace_period(tsa, run_seal_job, caplog):
    tsa.errors = [(500, {})] * 3
    assert run_seal_job(0) == run_seal_job(29 * 60) == []
    assert run_seal_job(30 * 60 + 10) == [False, False]
    assert "without a time stamp" in caplog.text
