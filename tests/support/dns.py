"""Answer name lookups with chosen addresses."""

import socket

import pytest

from portal.lib import http_client


def fake_dns(monkeypatch: pytest.MonkeyPatch, *addresses: str) -> list[tuple[str, int]]:
    """Resolve every name to *addresses* and refuse all connections. Return the list of attempts."""
    attempts: list[tuple[str, int]] = []

    def lookup(host, port, **_):
        return [(socket.AF_INET, socket.SOCK_STREAM, 6, "", (address, port)) for address in addresses]

    def connect(address, timeout):
        attempts.append(address)
        raise ConnectionRefusedError("tests reach no network")

    monkeypatch.setattr(http_client.socket, "getaddrinfo", lookup)
    monkeypatch.setattr(http_client.socket, "create_connection", connect)
    return attempts
