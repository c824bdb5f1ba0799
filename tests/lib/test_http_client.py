"""Outbound HTTP requests: blocked networks, time limits and size limits."""

import socket
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from http.client import HTTPException

import pytest
from hypothesis import given
from hypothesis import strategies as st

from portal.core.errors import ValidationError
from portal.lib import http_client
from portal.lib.http_client import EgressPolicy
from tests.support.loopback import fake_dns
from tests.support.tiers import PATIENCE

LOOPBACK = EgressPolicy(loopback=True)


@pytest.mark.parametrize(
    "address",
    [
        "127.0.0.1", "127.9.9.9", "10.0.0.1", "172.16.0.1", "192.168.1.1", "169.254.169.254", "0.0.0.0", "100.64.0.1",
        "224.0.0.1", "255.255.255.255", "192.0.2.1", "198.18.0.1", "::1", "::", "fe80::1", "fc00::1", "ff02::1",
        "::ffff:127.0.0.1", "::ffff:10.0.0.1", "2002:7f00:1::", "64:ff9b::7f00:1", "64:ff9b::a9fe:a9fe", "2001:db8::1",
    ],
)  # fmt: skip
@pytest.mark.asvs("1.3.6")
def test_private_or_reserved_ip_is_not_public(address: str) -> None:
    assert not http_client.is_public_ip(address)


@pytest.mark.parametrize(
    "address", ["1.1.1.1", "93.184.216.34", "2606:4700::1111", "::ffff:1.1.1.1", "64:ff9b::101:101"]
)
def test_globally_routable_ip_is_public(address: str) -> None:
    assert http_client.is_public_ip(address)


@pytest.mark.variation
@given(
    st.ip_addresses(v=4, network="10.0.0.0/8")
    | st.ip_addresses(v=4, network="127.0.0.0/8")
    | st.ip_addresses(v=4, network="192.168.0.0/16")
)
def test_private_ipv4_is_not_public_in_plain_or_mapped_form(address) -> None:
    assert not http_client.is_public_ip(str(address))
    assert not http_client.is_public_ip(f"::ffff:{address}")


@pytest.mark.parametrize(
    "url",
    [
        "", "hooks.example", "http://hooks.example/", "ftp://hooks.example/", "file:///etc/passwd", "https://", "https:///x",
        "https://user@hooks.example/", "https://user:pw@hooks.example/", "javascript:alert(1)", "https://[::1", "https://h.example:99999/",
        "http://127.0.0.1/", "https://h.example/" + "x" * 2_000,
    ],
)  # fmt: skip
@pytest.mark.asvs("1.3.6")
def test_malformed_or_unsafe_url_is_rejected(url: str) -> None:
    with pytest.raises(ValidationError):
        http_client.validate_url(url)


def send_get(url: str, **options) -> http_client.OutboundResponse:
    return http_client.send_request(
        "GET", url, headers={}, **{"seconds": PATIENCE, "most_bytes": 1_000, **options}
    )


@pytest.mark.asvs("1.3.6")
def test_host_with_any_private_ip_is_rejected_before_connecting(monkeypatch) -> None:
    attempts = fake_dns(monkeypatch, "1.1.1.1", "169.254.169.254")
    with pytest.raises(OSError, match="not public"):
        send_get("https://login.example/x")
    assert attempts == []


@pytest.mark.asvs("1.3.6", "12.3.2")
def test_connection_uses_the_ip_that_was_checked(monkeypatch) -> None:
    attempts = fake_dns(monkeypatch, "1.1.1.1")
    with pytest.raises(ConnectionRefusedError):
        send_get("https://login.example:8443/x")
    assert attempts == [("1.1.1.1", 8443)]


@pytest.mark.parametrize(
    ("address", "policy", "allowed"),
    [
        ("10.1.2.3", EgressPolicy(private=True), True), ("fd00::1", EgressPolicy(private=True), True),
        ("192.168.1.1", EgressPolicy(private=True), True), ("10.1.2.3", LOOPBACK, False), ("127.0.0.1", LOOPBACK, True),
        ("127.0.0.1", EgressPolicy(private=True), False), ("169.254.169.254", EgressPolicy(True, True), False),
        ("fe80::1", EgressPolicy(True, True), False), ("::ffff:169.254.169.254", EgressPolicy(True, True), False),
        ("100.64.0.1", EgressPolicy(True, True), False), ("0.0.0.0", EgressPolicy(True, True), False), ("1.1.1.1", EgressPolicy(), True),
    ],
)  # fmt: skip
def test_egress_policy_allows_only_its_networks(address: str, policy: EgressPolicy, allowed: bool) -> None:
    assert http_client.is_ip_allowed(address, policy) is allowed


@contextmanager
def serving(*pieces: bytes, pause: float = 0.0, sent: list[bytes] | None = None) -> Iterator[str]:
    """Run a loopback server that responds to one request with *pieces*, pausing after each.

    Each piece that was sent is appended to *sent*.
    """
    with socket.create_server(("127.0.0.1", 0)) as server:

        def respond() -> None:
            connection, _ = server.accept()
            with connection:
                connection.recv(65_536)
                try:
                    for piece in pieces:
                        connection.sendall(piece)
                        if sent is not None:
                            sent.append(piece)
                        time.sleep(pause)
                except OSError:
                    pass

        thread = threading.Thread(target=respond, daemon=True)
        thread.start()
        yield f"http://127.0.0.1:{server.getsockname()[1]}/"
        thread.join(5)


RESPONSE_HEADERS = b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n"


def test_response_at_size_limit_is_returned() -> None:
    with serving(RESPONSE_HEADERS, b"four") as url:
        assert send_get(url, egress_policy=LOOPBACK, most_bytes=4) == http_client.OutboundResponse(
            200, b"four"
        )


def test_response_over_size_limit_is_rejected() -> None:
    with serving(RESPONSE_HEADERS, b"fives") as url, pytest.raises(http_client.ResponseTooLargeError):
        send_get(url, egress_policy=LOOPBACK, most_bytes=4)


@pytest.mark.integration
@pytest.mark.parametrize(
    "pieces",
    [[RESPONSE_HEADERS, *[b"x"] * 900], [b"H", *[b"T"] * 900], [RESPONSE_HEADERS[:-2], *[b"X"] * 900]],
)
def test_slowly_trickled_response_hits_total_timeout(pieces: list[bytes]) -> None:
    sent: list[bytes] = []
    with serving(*pieces, pause=0.05, sent=sent) as url, pytest.raises(TimeoutError):
        send_get(url, egress_policy=LOOPBACK, seconds=0.4)
    assert len(sent) < len(pieces)


@pytest.mark.asvs("15.3.2")
def test_redirect_is_returned_and_not_followed() -> None:
    with serving(
        b"HTTP/1.1 302 Found\r\nLocation: http://169.254.169.254/\r\nContent-Length: 0\r\n\r\n"
    ) as url:
        assert send_get(url, egress_policy=LOOPBACK).status == 302


def test_non_http_response_raises_error() -> None:
    with serving(b"SSH-2.0-x\r\n") as url, pytest.raises((HTTPException, OSError)):
        send_get(url, egress_policy=LOOPBACK)


def test_the_next_address_is_tried_if_one_fails(monkeypatch) -> None:
    fake_dns(monkeypatch, "::1", "127.0.0.1")
    timeouts = []

    def connect_ipv4_only(address, timeout):
        timeouts.append(timeout)
        if address[0] == "::1":
            raise TimeoutError
        sock = socket.socket()
        sock.connect(address)
        return sock

    monkeypatch.setattr(socket, "create_connection", connect_ipv4_only)
    with serving(RESPONSE_HEADERS, b"four") as url:
        assert send_get(url, egress_policy=LOOPBACK).body == b"four"
    assert timeouts[0] <= PATIENCE / 2 < timeouts[1] <= PATIENCE


def test_open_socket_checks_every_address_before_connecting(monkeypatch) -> None:
    attempts = fake_dns(monkeypatch, "1.1.1.1", "10.0.0.1")
    with pytest.raises(http_client.AddressNotAllowedError):
        http_client.open_socket("mail.example", 587, seconds=1)
    assert attempts == []


@pytest.mark.parametrize(
    ("value", "seconds"),
    [
        ("120", 120), ("9" * 5_000, 86_400), ("Sat, 21 Nov 2026 00:00:30 GMT", 30),
        ("Fri, 20 Nov 2026 00:00:00 GMT", 0), ("", None), ("-1", None), ("soon", None),
    ],
    ids=range(7),
)  # fmt: skip
def test_retry_after_is_seconds_or_a_date(value: str, seconds: int | None) -> None:
    delay = http_client.parse_retry_after(value, datetime(2026, 11, 21, tzinfo=UTC))
    assert delay == (None if seconds is None else timedelta(seconds=seconds))
